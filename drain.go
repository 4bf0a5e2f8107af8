package askback

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task/drain"
	"github.com/askback/askback/msgid"
)

// WithDrain drains the run when start is closed, and then ends it: sources stop, the tuples on their
// way are processed, every task takes a snapshot, and sinks commit. Windows stay open. The log then
// holds nothing to replay, so the next run may have other functions. A run that keeps its log also
// leaves a savepoint beside it, so the next one may have another plan too. Run returns nil, and
// Report.Drained tells this end from that of the input.
//
// If that takes longer than limit (0: no limit), or Run's context ends first, the run stops at once
// with ErrNotDrained. Nothing is lost: the same program goes on from the log. With a start that is
// closed already it does so only to drain it, and reads little more than it must repeat.
//
//	signals, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	report, err := askback.Run(ctx, t, askback.WithDir(dir), askback.WithDrain(signals.Done(), 20*time.Second))
//
// The strategies none and acker take no snapshots of bolts and cannot drain: their runs stop at once
// with ErrNotDrained. They repeat nothing from a log, so their functions may change at any stop.
func WithDrain(start <-chan struct{}, limit time.Duration) Option {
	return func(c *config) { c.drain, c.drainLimit = start, limit }
}

// drains reports whether the strategy can drain.
func (r *run) drains() bool { return r.strategy.Described().Snapshots }

// draining reports whether the caller has asked for a drain.
func (r *run) draining() bool {
	select {
	case <-r.opt.drain:
		return true
	default:
		return false
	}
}

// lead returns when every task is complete or the topology is drained, or why that will not be.
func (r *run) lead(ctx context.Context) (natslog.Stop, error) {
	ctx, stop := context.WithCancelCause(ctx)
	limiter := make(chan struct{})
	go func() { defer close(limiter); r.limitDrain(ctx, stop) }()
	defer func() { stop(nil); <-limiter }()

	err := r.passProbation(ctx)
	if err == nil {
		err = r.takeOver(ctx)
	}
	if err == nil {
		err = r.work(ctx)
	}
	close(r.ending)
	if err == nil && r.draining() && !r.all(complete) {
		if !r.drains() {
			return natslog.Stop{}, classified{fmt.Errorf("topology %q was stopped without a drain, which the strategy %v does not have", r.plan.Name, r.strategy), ErrNotDrained}
		}
		if err = r.lent.Drain(ctx); err == nil {
			err = r.standstill(ctx)
		}
		if err == nil {
			err = r.upgradeLate(ctx)
		}
		if err == nil {
			r.drained = !r.all(complete)
			r.noteRested(ctx)
		}
	}
	switch {
	case err == nil:
		return r.part(ctx), nil
	case r.draining() && ctx.Err() != nil && !r.failed.Load():
		err = r.notDrained(err)
	}
	return natslog.Stop{}, err
}

// work lets the topology run until it is complete or shall be drained. It takes savepoints meanwhile.
func (r *run) work(ctx context.Context) error {
	if r.stopped.Drained && r.found != r.own {
		r.noteStop(ctx, natslog.Stop{})
	}
	if r.draining() {
		return nil
	}
	r.quiesceFor(0)
	var beside sync.WaitGroup
	defer beside.Wait()
	meanwhile, stop := context.WithCancelCause(ctx)
	defer stop(errEnding)
	beside.Go(func() { r.settle(meanwhile) })
	beside.Go(func() { r.serve(meanwhile) })
	beside.Go(func() { r.backUp(meanwhile) })
	return r.until(ctx, r.opt.drain, complete)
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
		r.opt.log.Warn("cannot note the drain in the log: sinks will go on as after a crash", "error", err)
	}
}

// limitDrain ends ctx when a drain has taken too long.
func (r *run) limitDrain(ctx context.Context, stop context.CancelCauseFunc) {
	select {
	case <-r.opt.drain:
	case <-ctx.Done():
		return
	}
	if r.opt.drainLimit != 0 && retry.Sleep(ctx, r.opt.drainLimit) == nil {
		stop(fmt.Errorf("its time limit of %v has passed (--drain-timeout, askback.WithDrain)", r.opt.drainLimit))
	}
}

// standstill drains the topology, as package drain describes, and leaves it quiesced.
func (r *run) standstill(ctx context.Context) error {
	for before := uint64(0); ; {
		r.looks++
		r.quiesceFor(r.looks)
		if err := r.until(ctx, nil, func(i *executor.Info) bool { return i.Stands(r.looks) != 0 }); err != nil {
			return err
		}
		look := drain.Look{}
		for _, t := range r.tasks {
			i := t.Info()
			look[i.Alias.String()] = i.Stands(r.looks)
		}
		if look.Confirms(before) {
			return nil
		}
		before = look.Sum()
	}
}

// quiesceFor gives all tasks a number to quiesce for; 0: they go on.
func (r *run) quiesceFor(number uint64) {
	if r.quiesce.Swap(number) != number {
		for _, t := range r.tasks {
			t.Poke()
		}
	}
}

// mostMoving bounds the tasks that the error of a drain names.
const mostMoving = 3

// notDrained returns the error of a drain that was cut short.
func (r *run) notDrained(cause error) error {
	return classified{fmt.Errorf("the stop was not clean, topology %q is not drained: %w%s", r.plan.Name, cause, r.moving()), ErrNotDrained}
}

// moving names the tasks that a drain waits for: if some have a reason of their own, these.
func (r *run) moving() string {
	var moving, waiting []string
	for _, t := range r.tasks {
		if i := t.Info(); i.Stands(r.quiesce.Load()) != 0 {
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

// until returns nil when a condition holds for every task or enough is closed, and else why ctx has ended.
func (r *run) until(ctx context.Context, enough <-chan struct{}, holds func(*executor.Info) bool) error {
	for n := 0; n < len(r.tasks); {
		changed := r.tasks[n].Changed()
		if i := r.tasks[n].Info(); holds(&i) {
			n++
			continue
		}
		select {
		case <-changed:
		case <-enough:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		n = 0 // it may no longer hold for an earlier one, which was killed meanwhile
	}
	return nil
}
