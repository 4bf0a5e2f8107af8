package task

import (
	"slices"

	"github.com/askback/askback/channel"
)

// Nothing takes effect outside before the part of the log that it depends on is on the disk.
//
// All tasks append to one log, and a frame is released only when its determinants are in it. So all that a message
// depends on has been appended when it arrives, and any sync that begins afterwards covers that. Therefore only the
// tasks that face outside wait, and only for two kinds of event:
//
//	a message from upstream   in a task with a sink, which would write it; a bolt.Committer only stages it
//	a stored snapshot         in a task with a sink, which would commit; in a source, which would release its input;
//	                          in the coordinator of a strategy, which would announce its decision
//
// To the recovery machine such a wait looks like a slow network or a slow log.

// A syncQueue holds the events that wait for a sync, in their order. Syncs are numbered from 1.
type syncQueue struct {
	waiting      []unsynced
	begun, ended uint64
	wanted       bool // an event waits for the sync after the one that is under way
}

// An unsynced event is an answer of the log, or else a message.
type unsynced struct {
	sync    uint64 // that it waits for; 0: it only keeps its place in the order
	answer  Answer
	message channel.Message
}

// Receive takes a message that came for the task. A damaged, foreign or forged one is counted and dropped.
func (c *Core) Receive(m channel.Message) {
	if c.cfg.Sync != nil && m.Kind != channel.Control && c.op.writesAtOnce(c.cfg.Task) {
		c.syncs.waiting = append(c.syncs.waiting, unsynced{sync: c.nextSync(), message: m})
		return
	}
	c.receive(m)
}

// Answered takes an answer of the log writer.
func (c *Core) Answered(a Answer) {
	q := &c.syncs
	switch {
	case a.Kind == NoAnswer:
	case c.cfg.Sync != nil && a.Kind == SnapshotStored && c.actsOnSnapshots():
		q.waiting = append(q.waiting, unsynced{sync: c.nextSync(), answer: a})
	case len(q.waiting) > 0:
		q.waiting = append(q.waiting, unsynced{answer: a})
	default:
		c.answered(a)
	}
}

// actsOnSnapshots reports whether a stored snapshot of the task has consequences outside.
func (c *Core) actsOnSnapshots() bool {
	return c.op.hasEffects(c.cfg.Task) || c.source.innermost.Release != nil || c.cfg.Task.Operator.System
}

// nextSync returns the number of a sync that begins from now on.
func (c *Core) nextSync() uint64 {
	q := &c.syncs
	if q.begun > q.ended {
		q.wanted = true
		return q.begun + 1
	}
	q.begun++
	c.cfg.Sync()
	return q.begun
}

// Synced answers Config.Sync.
func (c *Core) Synced() {
	q := &c.syncs
	q.ended++
	if q.wanted {
		q.wanted = false
		c.nextSync()
	}
	n := 0
	for ; n < len(q.waiting) && q.waiting[n].sync <= q.ended && c.err == nil; n++ {
		if event := &q.waiting[n]; event.answer.Kind != NoAnswer {
			c.answered(event.answer)
		} else {
			c.receive(event.message)
		}
	}
	q.waiting = slices.Delete(q.waiting, 0, n)
}
