package task

import (
	"math"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Hold is a number for Orders.Quiesce that keeps spouts and timers from running and begins no drain: snapshots keep their interval.
const Hold = math.MaxUint64

// A phase is where the task stands in the life of its job.
type phase struct {
	orders   func() *lifecycle.Orders
	trial    uint64 // see Core.Proven; 0: none, or it is over
	draining bool   // as the machine knows it; see Core.heed
	parked   bool   // likewise
	routine  bool   // Orders.Routine, as of the last Core.heed

	probation bool // see probation.go
	first     firstWork
}

func newPhase(orders func() *lifecycle.Orders) phase {
	if orders == nil {
		none := new(lifecycle.Orders)
		orders = func() *lifecycle.Orders { return none }
	}
	return phase{orders: orders}
}

// quiesce returns the number of the standstill that is asked for; 0: the task continues.
func (p *phase) quiesce() uint64 { return p.orders().Quiesce }

// drainOrdered implements gather.Move.Draining.
func (p *phase) drainOrdered() bool { return isDrain(p.quiesce()) }

// isDrain reports whether a number of Orders.Quiesce asks for a drain.
func isDrain(quiesce uint64) bool { return quiesce != 0 && quiesce != Hold }

// settling implements gather.Move.Settling.
func (p *phase) settling() bool { return p.draining && !p.parked && !p.routine }

// mayRollBack is onProbation for any goroutine.
func (p *phase) mayRollBack() bool { return p.orders().Probation }

// passed reports, once, that the trial is over.
func (p *phase) passed() bool {
	if p.trial == 0 || p.orders().Trial != 0 {
		return false
	}
	p.trial = 0
	return true
}

// onProbation reports whether the probation still holds.
func (p *phase) onProbation() bool {
	if p.probation && !p.mayRollBack() {
		p.probation = false
	}
	return p.probation
}

// heed tells the machine when a drain begins or ends, and when a sink is due.
func (c *Core) heed() {
	orders := c.phase.orders()
	draining := isDrain(orders.Quiesce)
	c.phase.routine = orders.Routine
	if parked := draining && c.toPark(); draining != c.phase.draining || parked != c.phase.parked {
		c.phase.draining, c.phase.parked = draining, parked
		ev := recovery.Event{Kind: recovery.Drain}
		if parked {
			ev.Value = recovery.Parked
			defer c.approachFailure()
		} else if draining {
			ev.Value = 1
		}
		c.handle(ev)
		if draining && (c.sink.void || c.snapshots.outdated) && c.snapshots.count == 0 {
			c.handle(recovery.Event{Kind: recovery.Voided})
		}
		c.sink.askWritten()
	}
	c.sink.askIfDue()
}

// toPark reports whether the orders park the task. In a flush that keeps a spout from all new input.
func (c *Core) toPark() bool {
	o := c.phase.orders()
	return o.Flush && c.op.spout != nil || o.Parked != "" && o.Parked.Has(c.cfg.Task.Operator.Name)
}

// Parked reports whether the task is; see lifecycle.State.Parked.
func (c *Core) Parked() bool { return c.phase.parked }

// approachFailure has a parked task consume all before Config.Failed, so that a user sees the state
// which that tuple has met. A task with effects outside would only repeat them.
func (c *Core) approachFailure() {
	t, id := c.cfg.Task, c.cfg.Failed
	for i, ch := range t.In {
		if ch.ID == id.Channel && t.Operator.Pessimism == topology.Optimistic && (c.op.committer != nil || !c.op.hasEffects(t)) {
			c.handle(recovery.Event{Kind: recovery.Written, Input: recovery.Input(i), Value: uint64(id.Seq - 1)})
		}
	}
}

// Quiesced reports whether the task stands still as Orders.Quiesce asks, and for which number: it has no work, and none of
// its messages is on its way. A task that has finished stands still too, once its end is durable.
func (c *Core) Quiesced() (number uint64, is bool) {
	number = c.phase.quiesce()
	return number, number != 0 && (c.phase.draining || number == Hold) && c.phase.parked == (c.phase.draining && c.toPark()) &&
		(number == Hold || c.phase.routine == c.phase.orders().Routine) && c.work.Kind == 0 && !c.Lingers() && c.snapshots.capture == nil && c.err == nil && c.sink.settled() && c.machine.Status().Clean
}

// Holders returns status.Task.Holders.
func (c *Core) Holders() (all map[string][]msgid.Incarnation) {
	for o, holder := range c.machine.Status().Holders {
		if holder == 0 {
			continue
		}
		if all == nil {
			all = map[string][]msgid.Incarnation{}
		}
		to := c.cfg.Task.Out[o].Target
		if all[to.Alias.Operator] == nil {
			all[to.Alias.Operator] = make([]msgid.Incarnation, to.Operator.Parallel)
		}
		if was := &all[to.Alias.Operator][to.Alias.Index]; *was == 0 || holder < *was { // of several channels
			*was = holder
		}
	}
	return all
}

// Rests reports whether a quiesced task, which may have effects outside before its snapshots, has a snapshot that accounts
// for those of all its incarnations. One that has stored none since a crash has not: its predecessor may have been ahead of the drain.
func (c *Core) Rests() bool {
	return c.sink.outage.Away == nil && c.KeepsState() == status.OwnState && c.cfg.Plan.Strategy.KeepsIDs() && (c.snapshots.count > 0 || c.cfg.followsDrain(c.incarnation))
}

// HasSnapshot reports whether this incarnation has stored a snapshot that a restart would use. Under
// barrier a stored one may yet be rolled back, and the task then needs what it has begun from.
func (c *Core) HasSnapshot() bool { return c.snapshots.committed }

// Proven returns the number of the trial in which the task has repeated all that the log holds of its work; 0: it has not, or is on none.
//
// A program that may be another than the one that wrote the log begins on trial. Whoever starts it sets Orders.Trial to a number that no
// tasks of another program have, for every incarnation, and 0 once each task has been proven for that number. The reports need not be of one
// moment: a proof holds also if its task is killed. Until then the log stays as it is, so after a divergence the earlier program goes on.
func (c *Core) Proven() uint64 {
	if c.err != nil || c.phase.trial == 0 || c.machine.Status().Unproven {
		return 0
	}
	return c.phase.trial
}
