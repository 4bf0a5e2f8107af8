package worker

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker/core"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// loop follows assignments until the worker is to end. It returns nil if it was ordered to.
func (w *worker) loop(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		w.refresh()
		w.place()
		w.noteEnds()
		switch o := w.step(ctx); {
		case o.Done:
			return nil
		case o.Fenced:
			err := w.members[o.Task].err
			w.publish(cluster.Event{Kind: cluster.WorkerFenced, Task: o.Task.String(), Text: status.MarkedLine(err)})
			return fmt.Errorf("start the worker: %w", err)
		case o.Wake.IsZero():
			timer.Stop()
		default:
			timer.Reset(time.Until(o.Wake))
		}
		select {
		case <-ctx.Done():
			return nil
		case err := <-w.opened:
			if err != nil {
				return err
			}
			if w.ready = ctx.Err() == nil; w.ready {
				w.core.Ready()
			}
		case err := <-w.abandon:
			return err
		case <-w.wake:
		case <-timer.C:
		}
		if o := w.inbox.Swap(nil); o != nil {
			w.accept(o)
		}
	}
}

// step has the core decide. Others look at members meanwhile.
func (w *worker) step(ctx context.Context) core.Outcome {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.starting = ctx
	w.noteClosed()
	return w.core.Step(time.Now())
}

// noteEnds reports the members that have ended.
func (w *worker) noteEnds() {
	for alias, m := range w.members {
		if m.over() && !m.noted {
			m.noted = true
			w.core.Over(m.overAt, alias, m.fenced())
		}
	}
}

// wakeUp has the loop look at its mail and at its members.
func (w *worker) wakeUp() { routine.Wake(w.wake) }

// accept takes an assignment that has come.
func (w *worker) accept(o *cluster.Assignment) {
	accepted, err := w.core.Assign(o)
	if err != nil {
		w.log.Error("order refused", zap.Uint64("revision", o.Revision), zap.Error(err))
		w.publish(cluster.Event{Kind: cluster.Refused, Text: status.MarkedLine(err)})
	}
	if accepted && o.JWT != "" && o.JWT != w.user.JWT() {
		w.user.SetJWT(o.JWT)
		w.reconnectDue = true
	}
	w.placed = w.placed && !accepted
}

// place tells the transport where the tasks are. That may need the permissions of refresh.
func (w *worker) place() {
	if !w.ready || w.placed {
		return
	}
	w.placed = true
	a := w.core.Assignment()
	w.bundles.Place(a.Bundled, a.Tasks)
}

// refresh connects anew for the permissions of a new JWT.
func (w *worker) refresh() {
	if !w.ready || !w.reconnectDue {
		return
	}
	w.reconnectDue, w.placed = false, false
	w.bundles.Place(nil, nil) // while its gate may still say so
	local := *w.local.Load()
	w.network.Mute(func(task msgid.Alias) bool { return !local[task] })
	if err := w.network.Reconnect(); err != nil {
		w.log.Warn("reconnect for new permissions", zap.Error(err))
	}
}

// env does what the worker's core decides. The caller of Step holds the worker's lock.
type env struct{ *worker }

var _ core.Env = env{}

// Check implements core.Env.
func (w env) Check(o *cluster.Assignment) error {
	for _, alias := range slices.Concat(o.Tasks, o.Standbys) {
		if w.plan.Task(alias) == nil {
			return fmt.Errorf("%w: order %d is to run %.80q, which the plan does not have", ErrRefused, o.Revision, alias.String())
		}
	}
	return nil
}

// Apply implements core.Env.
func (w env) Apply(o *cluster.Assignment) {
	local := tasks{}
	if !o.Stop {
		for _, alias := range o.Tasks {
			local[alias] = true
		}
	}
	w.local.Store(&local)
	w.skips.Store(new(o.Skips))
	w.limitMemory(o.Memory)
	parked := w.orders.Load().Parked
	if o.Quiesce { // first, so that a spout that becomes active reads nothing
		w.orders.Store(ordersOf(o))
	}
	w.active.Store(o.Active)
	w.followExport(o.Export)
	if w.importer != nil && o.Start != nil && o.Start.Written {
		w.importer.written()
	}
	if !o.Quiesce {
		w.orders.Store(ordersOf(o))
	}
	for _, m := range w.members {
		m.SetRules(rulesOf(o))
		m.Poke()
		if o.Parked.Has(m.alias.Operator) && !parked.Has(m.alias.Operator) { // that ends a call which hangs
			w.endWith(m.alias, m)
		}
	}
	level := o.Level
	w.level.Store(&level)
	w.log.set(level)
}

// Start implements core.Env.
func (w env) Start(alias msgid.Alias) {
	w.members[alias] = w.start(w.starting, alias)
	w.log.Info("task begins", zap.Stringer("task", alias))
}

// Revive implements core.Env.
func (w env) Revive(alias msgid.Alias) {
	e := w.members[alias].Executor
	e.Revive()
	w.members[alias] = w.runMember(w.starting, alias, e)
	w.log.Info("task begins again", zap.Stringer("task", alias))
}

// Leave implements core.Env.
func (w env) Leave(alias msgid.Alias) { w.members[alias].cancel() }

// Left implements core.Env.
func (w env) Left(alias msgid.Alias) {
	delete(w.members, alias)
	w.log.Info("task has left", zap.Stringer("task", alias))
}

// Failed implements core.Env.
func (w env) Failed(alias msgid.Alias) {
	if m := w.members[alias]; w.starting.Err() == nil {
		w.publish(cluster.Event{
			Kind: cluster.TaskFailed, Task: alias.String(),
			Text:    "FAILED: " + status.MarkedLine(status.OfTask(alias, m.err)),
			Failure: status.MarkedFailure(alias, m.err),
		})
	}
}

// Stuck implements core.Env: a member that was ordered to end has not returned from its operator in time.
func (w env) Stuck(alias msgid.Alias) {
	text := w.members[alias].stuckText()
	w.log.Warn("stuck", zap.Stringer("task", alias), zap.String("call", text))
	w.publish(cluster.Event{Kind: cluster.TaskStuck, Task: alias.String(), Text: "ordered to stop, " + text})
}

// Settled implements core.Env.
func (w env) Settled(revision uint64) {
	w.revision.Store(revision)
	w.pruneState()
}

// Heartbeat implements core.Env.
func (w env) Heartbeat() { routine.Wake(w.heartbeatNow) }
