package task

import (
	"math"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// Hold is a number for Config.Quiesce that keeps spouts and timers from running and begins no drain: snapshots keep their interval.
const Hold = math.MaxUint64

// KeepsState returns the kind of state of the task's operator.
func (c *Core) KeepsState() status.StateKind {
	if c.background != nil && c.background.Anchored() {
		return status.Anchored
	}
	switch b := c.bolt.(type) {
	case bolt.RenameSafe:
		return status.Effects
	case bolt.Committer:
		return status.Anchored
	case interface{ KeepsState() bool }: // a composition: its snapshot may hold only counts
		if b.KeepsState() {
			return status.OwnState
		}
		return status.Stateless
	case bolt.Snapshotter:
		return status.OwnState
	}
	if c.store.Used() {
		return status.KeyState
	}
	return status.Stateless
}

// Quiesced reports whether the task stands still as Config.Quiesce asks, and for which number: it has no work, and none of
// its messages is on its way. A task that has finished stands still too, once its end is durable.
func (c *Core) Quiesced() (number uint64, is bool) {
	number = c.quiesce()
	return number, number != 0 && (c.draining || number == Hold) && c.work.Kind == 0 && !c.Lingers() && c.capture == nil && c.err == nil && c.machine.Status().Clean
}

// Rests reports whether a quiesced task, which may have effects outside before its snapshots, has a snapshot that accounts
// for those of all its incarnations. One that has stored none since a crash has not: its predecessor may have been ahead of the drain.
func (c *Core) Rests() bool {
	return c.KeepsState() == status.OwnState && c.cfg.Plan.Strategy.KeepsIDs() && (c.snapshots > 0 || c.followsDrain())
}

// followsDrain implements bolt.Task.Drained.
func (c *Core) followsDrain() bool { return c.cfg.Rested != 0 && c.incarnation == c.cfg.Rested+1 }

// Lingers reports whether tuples that the task has emitted wait in open frames.
func (c *Core) Lingers() bool { return len(c.outputs.open) > 0 }

// quiesce returns the number that Config.Quiesce returns; 0: the task continues.
func (c *Core) quiesce() uint64 {
	if c.cfg.Quiesce == nil {
		return 0
	}
	return c.cfg.Quiesce()
}

// heed tells the machine when a drain begins or ends.
func (c *Core) heed() {
	number := c.quiesce()
	if draining := number != 0 && number != Hold; draining != c.draining {
		c.draining = draining
		ev := recovery.Event{Kind: recovery.Drain}
		if draining {
			ev.Value = 1
		}
		c.handle(ev)
		c.askWritten()
	}
}

// askWritten tells the machine, during a drain, how far a sink has written outside.
func (c *Core) askWritten() {
	if !c.draining || c.err != nil {
		return
	}
	written, err := gather.WrittenIDs(gather.WithConsumed(c.ctx, c.consumedByChannel), c.bolt)
	if err != nil {
		c.failCall("drain", err)
		return
	}
	for i, ch := range c.cfg.Task.In {
		if ids := written.Of(ch.ID); !ids.Empty() {
			c.handle(recovery.Event{Kind: recovery.Written, Input: recovery.Input(i), Value: uint64(ids.Last())})
		}
	}
}

func (c *Core) consumedByChannel() map[msgid.Channel]msgid.Seq {
	all := map[msgid.Channel]msgid.Seq{}
	for i, ch := range c.cfg.Task.In {
		all[ch.ID] = c.machine.Status().Inputs[i].Seq
	}
	return all
}
