package local

import (
	"context"
	"fmt"
	"strings"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// drains reports whether the strategy can drain.
func (r *run) drains() bool { return r.strategy.Described().Snapshots }

// draining reports whether the caller has asked for a drain, or the plan may do nothing else.
func (r *run) draining() bool { return routine.Ready(r.opt.Drain) || r.unsafe != nil }

// drain drains the topology for good.
func (r *run) drain(ctx context.Context) error {
	r.begin(r.life.Drain(lifecycle.ToStop))
	return r.drive(ctx)
}

// noteRested lets the sinks of the next run know that these have done nothing after their snapshots; see
// bolt.Task.Drained. The topology is drained, and no task goes on in this run.
func (r *run) noteRested(ctx context.Context) {
	rested := map[string]msgid.Incarnation{}
	for n, t := range r.tasks {
		if incarnation := t.Rests(); incarnation != 0 {
			rested[r.plan.Tasks[n].Alias.String()] = incarnation
		}
	}
	if len(rested) == 0 {
		return
	}
	if err := r.log.NoteRested(ctx, rested); err != nil {
		r.opt.Log.Warn("cannot note the drain in the log: sinks will go on as after a crash", "error", err)
	}
}

// limitDrain ends ctx when a drain has taken too long.
func (c *Config) limitDrain(ctx context.Context, stop context.CancelCauseFunc) {
	if routine.Await(ctx, c.Drain) && c.DrainLimit != 0 && retry.Sleep(ctx, c.DrainLimit) == nil {
		stop(fmt.Errorf("its time limit of %v has passed (--drain-timeout, askback.WithDrain)", c.DrainLimit))
	}
}

// outlastForDrain returns the context of a run. If the end of the caller's context starts the drain, it must not cut
// the drain short as well. Only the time limit ends the run then, also one that is still starting.
func (c *Config) outlastForDrain(ctx context.Context) (_ context.Context, release func()) {
	if c.Drain == nil || c.Drain != ctx.Done() {
		return ctx, func() {}
	}
	ctx, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	wait := routine.Start(ctx, func(ctx context.Context) { c.limitDrain(ctx, stop) })
	return ctx, func() {
		stop(nil)
		wait()
	}
}

// mostMoving bounds the tasks that the error of a drain names.
const mostMoving = 3

// notDrained returns the error of a drain that was cut short.
func (r *run) notDrained(cause error) error {
	return Classify(fmt.Errorf("the stop was not clean, topology %q is not drained: %w%s", r.plan.Name, cause, r.moving()), ErrNotDrained)
}

// moving names the tasks that a drain waits for: if some have a reason of their own, these.
func (r *run) moving() string {
	var moving, waiting []string
	for _, t := range r.tasks {
		if i := t.Info(); i.Stands(r.orders.Load().Quiesce) != 0 {
			continue
		}
		if why, own := t.Moving(); own {
			moving = append(moving, "; "+why)
		} else {
			waiting = append(waiting, "; "+why)
		}
	}
	if len(moving) == 0 {
		moving = waiting
	}
	return strings.Join(moving[:min(len(moving), mostMoving)], "")
}

func complete(i *executor.Info) bool { return i.State == status.Complete }

// all reports whether a condition holds for every task.
func (r *run) all(holds func(*executor.Info) bool) bool {
	for _, t := range r.tasks {
		if i := t.Info(); !holds(&i) {
			return false
		}
	}
	return true
}
