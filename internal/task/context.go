package task

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// A taskContext is what an operator sees of its task.
type taskContext struct {
	*loop
	run       uint64 // see checkpoint.History
	snapshots *snapshots
	sink      *sink
	clock     *clock
	here      func() gather.Check
	remote    remote
}

var (
	_ contract.Task   = (*taskContext)(nil)
	_ gather.Adopter  = (*taskContext)(nil)
	_ gather.Warner   = (*taskContext)(nil)
	_ contract.Output = (*stream)(nil)
	_ lane.Router     = (*stream)(nil)
)

func (x *taskContext) Task() bolt.Task { return x.cfg.describe(x.incarnation, x.run) }

func (x *taskContext) Parallel(operator string) int { return tasksOf(x.cfg.Plan, operator) }

// tasksOf is bolt.Context's Parallel.
func tasksOf(plan *topology.Plan, operator string) int {
	for _, o := range plan.Operators {
		if o.Name == operator || slices.Contains(o.Steps, operator) {
			return o.Parallel
		}
	}
	return 0
}

// describe returns an incarnation of the task as its operator knows it.
func (cfg *Config) describe(inc msgid.Incarnation, run uint64) bolt.Task {
	return bolt.Task{
		Topology: cfg.Instance, Job: cfg.Job, Alias: cfg.Task.Alias, Parallel: cfg.Task.Operator.Parallel,
		Strategy: cfg.Plan.Strategy, Incarnation: inc, Run: run, Drained: cfg.followsDrain(inc), Rules: int(cfg.Rules),
	}
}

func (cfg *Config) followsDrain(inc msgid.Incarnation) bool {
	return cfg.Rested != 0 && inc == cfg.Rested+1
}

func (x *taskContext) State() *state.Store { return x.snapshots.store }

func (x *taskContext) Now() time.Time {
	fresh := uint64(x.cfg.Now().UnixNano())
	if x.preparation.running {
		return time.Unix(0, int64(x.preparedTime(fresh)))
	}
	return time.Unix(0, int64(x.recorded(recovery.DeterminantTime, fresh)))
}

func (x *taskContext) Rand() uint64 {
	if x.preparation.running {
		return x.preparedRand()
	}
	return x.recorded(recovery.DeterminantRand, x.cfg.Rand())
}

func (x *taskContext) Deploy() (deploy uint64) {
	if x.cfg.Deploy != nil {
		deploy = x.cfg.Deploy()
	}
	return x.recorded(recovery.DeterminantRand, deploy)
}

func (x *taskContext) Record(fresh uint64) uint64 { return x.recorded(recovery.DeterminantRand, fresh) }

func (x *taskContext) InFuture(at int64, tolerance time.Duration) bool {
	verdict, now := uint64(at)&^recovery.InFuture, x.cfg.Now().UnixNano()
	if now >= eventtime.ClockSet && at-int64(tolerance) > now {
		verdict |= recovery.InFuture
	}
	switch {
	case x.work.Kind != recovery.Poll:
		verdict = x.recorded(recovery.DeterminantFuture, verdict)
	case !x.op.closed: // else no other task depends on it
		verdict = x.request(recovery.Event{Determinant: recovery.DeterminantFuture, Value: verdict})
	}
	return verdict&recovery.InFuture != 0
}

func (x *taskContext) Shared() *sync.Map { return x.cfg.Shared }

func (x *taskContext) Restored() bool { return x.snapshots.chain > 0 || x.cfg.Start != nil }

func (x *taskContext) Muted() bool {
	return x.cfg.ReadOnly && (!x.cfg.Replay || x.cfg.Task.Operator.Spout != nil)
}

func (x *taskContext) LargeState() int { return x.cfg.LargeState }

func (x *taskContext) EventTime() eventtime.Moment {
	if x.clock.eventTime.known && x.clock.eventTime.now >= overTime {
		return eventtime.End
	}
	return x.clock.progress().Now
}

func (x *taskContext) Watermarks() eventtime.Watermarks { return x.clock.eventTime.watermarks() }

func (x *taskContext) Steer(stream, to string, by *lane.Steering) {
	s := x.outputs.on(stream)
	for i := range s.routes {
		if rt := &s.routes[i]; rt.router.Outs()[0].ID.Target.Operator == to {
			rt.steering = by
		}
	}
	if by.Marks || by.Before != nil {
		s.only = nil
	}
}

func (x *taskContext) Adopted(step string) bool { return slices.Contains(x.sink.adopted, step) }

// Adopt implements gather.Adopter.
func (x *taskContext) Adopt(step string, h gather.Heir) gather.Move {
	x.sink.heirs, x.sink.adopted = append(x.sink.heirs, h), append(x.sink.adopted, step)
	m := gather.Move{
		Clean:     x.phase.orders().Clean,
		BySinkKey: x.bySinkKey(x.Task().Alias.Operator),
		Outage:    x.sink.shareOutage(),
		Remote:    x.remote,
		Run:       guest.Of(x.ctx),
		Here:      x.here,
		Expect:    x.sink.expect,
		Probation: x.phase.mayRollBack,
		Changed:   func() { x.sink.changed = !x.cfg.ReadOnly },
		Remind:    x.sink.remind,
		Settle:    func() { x.sink.settles = !x.cfg.ReadOnly },
		Settling:  x.phase.settling,
		Draining:  x.phase.drainOrdered,
		Postpone:  x.sink.postpone,
		WhenIdle:  x.sink.whenIdle,
		Notice:    func(text string) { x.warn(step, text) },
		BadRows:   x.BadRows,
		Void:      func() { x.sink.void = !x.cfg.ReadOnly },
		Warn:      func(text string) { x.cfg.Log.Warn(text, zap.String("step", step)) },
	}
	if x.cfg.OnAgain != nil {
		m.Warn = x.cfg.OnAgain
	}
	if from := x.cfg.Start; from != nil && x.snapshots.chain == 0 {
		m.Begins, m.Incarnation, m.Exact = true, from.Incarnation, from.Exact
		m.Again, m.Dropped = from.Choices.WritesAgain(step), slices.Contains(from.Choices.Drop, step)
	}
	return m
}

// Warn implements gather.Warner. The first task speaks for all of its operator.
func (x *taskContext) Warn(step, text string) {
	if x.cfg.Task.Alias.Index == 0 {
		x.warn(step, text)
	}
}

func (x *taskContext) WarnHere(step, text string) { x.warn(step, text) }

func systemRand() uint64 { return rand.Uint64() }
