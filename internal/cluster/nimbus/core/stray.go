package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A supervisor that is cut off restarts its workers by its last record. Such a stray knows of no handover, so it
// works on after the state has been taken. Nothing stops it until the record arrives, but its heartbeats show it.

// noteStray warns, once for a slot, if a worker that is not placed runs a task that a handover has stopped.
func (c *Core) noteStray(now time.Time, b *cluster.Heartbeat) {
	t := c.topologies[b.Slot.Instance.Name()]
	if t == nil || slices.Contains(t.strays, b.Slot) {
		return
	}
	i := slices.IndexFunc(b.Tasks, func(its status.Task) bool { return t.missedHandover(b, &its) })
	if i < 0 {
		return
	}
	t.strays = append(t.strays, b.Slot)
	task := b.Tasks[i].Alias.String()
	const text = "supervisor %s has missed a handover and still runs task %s of %s, so a start from the moved " +
		"state can fail because its input is gone or its output has grown: stop or reconnect that supervisor"
	c.events = append(c.events, cluster.Event{
		At: wall(now), Kind: cluster.Warning, Instance: t.record.Instance, Task: task,
		Text: fmt.Sprintf(text, b.Slot.Supervisor, task, b.Slot.Instance),
	})
}

// missedHandover reports whether a task of a worker that is not placed can work although a handover has stopped it.
func (t *topology) missedHandover(b *cluster.Heartbeat, its *status.Task) bool {
	r := t.record
	switch {
	case its.Incarnation == 0 || its.Fenced:
		return false
	case b.Slot.Instance != r.Instance:
		return slices.ContainsFunc(r.Handovers, func(h cluster.HandoverResult) bool {
			return h.Replaced == b.Slot.Instance && b.Revision < h.Revision
		})
	case r.Stopped || r.Handover.Pauses():
		placed := t.incarnationOf(its.Alias)
		return placed != 0 && its.Incarnation > placed
	}
	return false
}

// incarnationOf returns the newest incarnation of a task that a placed worker reports; 0 if there is none.
func (t *topology) incarnationOf(task msgid.Alias) (newest msgid.Incarnation) {
	for _, w := range t.placed {
		for _, its := range w.tasks() {
			if its.Alias == task {
				newest = max(newest, its.Incarnation)
			}
		}
	}
	return newest
}

// followedByAll returns the newest revision of the record that all workers with tasks have followed.
func (t *topology) followedByAll() uint64 {
	least := t.revision
	for _, w := range t.placed {
		if len(w.tasks()) > 0 {
			least = min(least, w.heartbeat.Revision)
		}
	}
	return least
}
