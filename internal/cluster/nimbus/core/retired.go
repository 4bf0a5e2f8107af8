package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A retiredLog is the log of a topology that is over, while it still exists: its workers may be writing.
type retiredLog struct {
	record *cluster.Record // nil: only the log is known
	last   moment          // its end, or the last heartbeat of one of its workers
}

// retireLog begins to wait for the silence of a topology's workers.
func (c *Core) retireLog(r *cluster.Record) {
	if c.retired[r.Instance] == nil {
		c.retired[r.Instance] = &retiredLog{record: r, last: c.clock.now}
	}
}

// ended returns the record that a submission made, if its topology ended a moment ago.
func (c *Core) ended(name, nonce string) *cluster.Record {
	for _, i := range slices.Sorted(maps.Keys(c.retired)) {
		if r := c.retired[i].record; r != nil && i.Name() == name && r.Nonce == nonce {
			return r
		}
	}
	return nil
}

// LogsFound records which logs exist. Logs without a topology are left of submissions and kills that a nimbus did not
// finish.
func (c *Core) LogsFound(logs []cluster.Instance) {
	for _, i := range logs {
		if !c.needsLog(i) && c.retired[i] == nil {
			c.retired[i] = &retiredLog{last: c.clock.now}
		}
	}
}

// LogsUse notes how much room the logs take, by instance, and publishes which have become full, or are single.
func (c *Core) LogsUse(now time.Time, logs map[cluster.Instance]cluster.LogUse) {
	for _, name := range slices.Sorted(maps.Keys(c.topologies)) {
		t := c.topologies[name]
		was := t.log
		if t.log = logs[t.record.Instance]; t.log.Full() && !was.Full() {
			c.events = append(c.events, cluster.Event{At: wall(now), Kind: cluster.CheckpointError, Instance: t.record.Instance,
				Text: fmt.Sprintf("the task log is full: it has %d of %d bytes, and its tasks wait for room", t.log.Bytes, t.log.Limit)})
		}
		if t.log.Single && !was.Single {
			c.events = append(c.events, cluster.Event{At: wall(now), Kind: cluster.StoreBehind, Instance: t.record.Instance, Text: cluster.SingleLog})
		}
	}
}

// needsLog reports whether an instance runs, or is about to.
func (c *Core) needsLog(i cluster.Instance) bool {
	if s := c.pending[i.Name()]; s != nil && s.Instance == i {
		return true
	}
	t := c.topologies[i.Name()]
	return t != nil && usesLog(t.record, i) && t.record.Status.Running()
}

// DeletableLogs returns the instances whose logs can be deleted.
func (c *Core) DeletableLogs() (over []cluster.Instance) {
	for i, e := range c.retired {
		if time.Duration(c.clock.now-max(e.last, c.clock.deaf)) >= c.cfg.Grace {
			over = append(over, i)
		}
	}
	slices.Sort(over)
	return over
}

// LogDeleted must be called when an instance's log is gone.
func (c *Core) LogDeleted(i cluster.Instance) { delete(c.retired, i) }

// Logs returns the records of all instances that must have a log.
func (c *Core) Logs() (all []*cluster.Record) {
	for _, t := range c.topologies {
		if t.record.Status.Running() {
			all = append(all, t.record)
		}
	}
	return all
}

// retireInstances begins to wait for the silence of instances that a record no longer speaks of.
func (c *Core) retireInstances(was, is *cluster.Record) {
	old := []cluster.Instance{was.Instance}
	if was.From != nil {
		old = append(old, was.From.Instance)
	}
	if i := nextInstance(was); i != "" {
		old = append(old, i)
	}
	for _, i := range old {
		switch {
		case is != nil && usesLog(is, i):
		case i == was.Instance:
			c.retireLog(was)
		case c.retired[i] == nil:
			c.retired[i] = &retiredLog{last: c.clock.now}
		}
	}
}

// usesLog reports whether a record needs the log of an instance.
func usesLog(r *cluster.Record, i cluster.Instance) bool {
	return r.Instance == i || r.From != nil && r.From.Instance == i || nextInstance(r) == i
}

// settleOrigin gives up the log of Record.From when no task needs it.
func (t *topology) settleOrigin(now time.Time) *Write {
	from := t.record.From
	if from == nil || !t.haveSnapshots() {
		return nil
	}
	next := t.change()
	next.From = nil
	const text = "all tasks have snapshots of their own: the log of %s is not needed any more"
	return t.write(next, news(now, text, from.Instance))
}

// haveSnapshots reports whether all tasks have snapshots of their own.
func (t *topology) haveSnapshots() bool {
	n := 0
	for p, w := range t.placed {
		for _, its := range w.tasks() {
			if its.HasSnapshot && slices.Contains(p.Tasks, its.Alias) {
				n++
			}
		}
	}
	return n == len(t.record.Spec.Tasks())
}
