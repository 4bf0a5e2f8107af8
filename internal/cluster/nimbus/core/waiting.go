package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A topology whose program has another runtime waits (cluster.Record.Waits). Nimbus takes its workers away, and decides
// nothing about it until a rebuilt program resumes it. Its log and its stores stay, since the record still names them.

// rewrite returns the records that the bucket has in an older format. They come before any other decision.
func (c *Core) rewrite(now time.Time) (writes []Write) {
	for _, name := range slices.Sorted(maps.Keys(c.topologies)) {
		t := c.topologies[name]
		if !t.upgraded {
			continue
		}
		next := t.change()
		if next.Spec.Runtime != cluster.Runtime {
			suspend(now, next)
		}
		var events []cluster.Event
		if next.Waits() {
			events = append(events, news(now, "%s: %s", cluster.Waiting, next.WaitReason()))
		}
		writes = append(writes, *t.write(next, events...))
	}
	return writes
}

// suspend takes the workers out of a record, which is a copy, and gives up all that needs them. That loses nothing:
// until a handover or a drain has ended, the present instance has all of the state.
func suspend(now time.Time, r *cluster.Record) {
	r.Placement, r.Shortage, r.Move, r.Rebalance = nil, "", "", false
	r.Drain = withoutNext(r.Drain)
	failed := "the cluster was upgraded meanwhile"
	if switched(r) {
		failed = ""
	}
	endHandover(now, r, failed)
	unpark(r)
}

// checkNotWaiting refuses a request that needs the workers of a topology.
func checkNotWaiting(r *cluster.Record) error {
	if r.Waits() {
		return cluster.CodeConflict.Errorf("%s is waiting, since %s", r.Spec.Name, r.WaitReason())
	}
	return nil
}

// A foreigner is a worker of another runtime. It outlives its supervisor, and runs until the next one stops it.
type foreigner struct {
	refusal string // of a resume
	heard   moment
}

// ForeignHeartbeat notes that a worker of another runtime still runs. Nothing else in its heartbeat counts.
func (c *Core) ForeignHeartbeat(b *cluster.Heartbeat) {
	if e := c.retired[b.Slot.Instance]; e != nil {
		e.last = c.clock.now
	}
	if t := c.topologies[b.Slot.Instance.Name()]; t != nil {
		worker := fmt.Sprintf("worker %s (process %d)", b.Slot, b.PID)
		refusal := fmt.Sprintf("%s: start supervisor %s with the cluster's release of Askback, which stops that worker",
			cluster.Mismatch(worker, b.Runtime, "the cluster"), b.Slot.Supervisor)
		t.foreigner = &foreigner{refusal, c.clock.now}
	}
}

// foreignSilence is how long no worker of another runtime must have been heard before a topology resumes.
const foreignSilence = 3 * cluster.HeartbeatEvery

// checkStopped refuses to resume a waiting topology while its former program may still run. The log would fence that
// program's tasks, but only at their next write.
func (c *Core) checkStopped(t *topology) error {
	name := t.record.Spec.Name
	switch f := t.foreigner; {
	case !t.record.Waits():
	case f != nil && time.Duration(c.clock.now-f.heard) < foreignSilence:
		return cluster.CodeUnavailable.Errorf("%s cannot resume yet, since %s", name, f.refusal)
	case t.upgraded || time.Duration(c.clock.now) < foreignSilence:
		return cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and listens for the workers of %s", name)
	}
	return nil
}
