package local

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// Savepoint implements askback.Job.Savepoint.
func (h *Handle) Savepoint(ctx context.Context, file string) error {
	r := h.run.Load()
	if r == nil {
		return fmt.Errorf("write savepoint %s: the topology does not run", savepoint.File(file))
	}
	_, err := live{run: r}.save(ctx, savepoint.File(file))
	return err
}

// attempts are those of a savepoint. A task that is restored breaks one.
var attempts = retry.Policy{Min: 10 * time.Millisecond, Max: time.Second, For: time.Minute, Again: broken}

func broken(err error) bool {
	return errors.Is(err, executor.ErrNotRunning) || errors.Is(err, task.ErrMoving)
}

func (l live) save(ctx context.Context, file savepoint.File) (m *savepoint.Manifest, err error) {
	if err := file.Writable(ctx); err != nil {
		return nil, err
	}
	err = retry.Do(ctx, attempts, func() error {
		m, err = file.Write(ctx, l)
		return err
	})
	return m, err
}

// live is the state of a run. Each Read is one attempt at a savepoint, whose blocks go straight to the reader.
type live struct {
	*run
	routine bool // see lifecycle.State
}

// A request is such an attempt. It is its own store.
type request struct {
	savepoint.Blocks // nobody reads them again
	ctx              context.Context
	blocks           chan []byte // the tasks wait while it is full
	err              error       // when blocks is closed
	routine          bool        // see lifecycle.State
	park             string      // if set, it is no attempt, and asks only to park this operator; see askToPark
	scrub            func(error) // if set, it is no attempt either; see askToScrub
}

// Put implements savepoint.Store.
func (q *request) Put(ctx context.Context, block []byte) error {
	return routine.Send(ctx, q.blocks, slices.Clone(block))
}

// Read implements savepoint.Blocks.
func (l live) Read(ctx context.Context, _ []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		q := &request{ctx: ctx, blocks: make(chan []byte, 4), routine: l.routine}
		if err := l.ask(q); err != nil {
			yield(nil, err)
			return
		}
		for block := range q.blocks {
			if !yield(block, nil) {
				return
			}
		}
		if q.err != nil {
			yield(nil, q.err)
		}
	}
}

var errEnding = errors.New("the topology has stopped or completed meanwhile")

// ask hands a request to the coordinator.
func (r *run) ask(q *request) error {
	if err := r.canSave(); err != nil {
		return err
	}
	select {
	case r.requests <- q:
		return nil
	case <-r.ending:
		return errEnding
	case <-q.ctx.Done():
		return context.Cause(q.ctx)
	}
}

func (r *run) canSave() error {
	switch {
	case !r.drains():
		return fmt.Errorf("the strategy %v cannot drain, so it has no savepoints: take another one", r.strategy)
	case r.opt.NoOutput:
		return errors.New("a run without output has no savepoints, since they would tell of output that was never written")
	}
	return nil
}

// serve answers a request.
func (r *run) serve(ctx context.Context, q *request) {
	if q = r.holdParked(ctx, q); q == nil || q.park != "" {
		return
	}
	if q.scrub != nil {
		r.stopToScrub(ctx, q.scrub)
		return
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer context.AfterFunc(q.ctx, func() { stop(context.Cause(q.ctx)) })()
	q.err = r.export(ctx, executor.Export{ID: newID(), Store: q}, lifecycle.Saving{Routine: q.routine})
	if q.err == nil {
		q.err = r.syncLog(ctx, checkpoint.End)
	}
	close(q.blocks)
}

// An export is an attempt at a savepoint that is under way.
type export struct {
	start                func()
	cut                  chan struct{}
	ahead, taken, stored atomic.Int64 // tasks that have come so far
}

// export makes one attempt at a savepoint. A reader cannot take blocks back, so the caller repeats
// one that is broken.
func (r *run) export(ctx context.Context, x executor.Export, how lifecycle.Saving) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	e := &export{cut: make(chan struct{})}
	count := func(n *atomic.Int64) { n.Add(1); r.wake() }
	x.Cut, x.OnAhead, x.OnTaken = e.cut, func() { count(&e.ahead) }, func() { count(&e.taken) }
	e.start = func() {
		for _, t := range r.tasks {
			tasks.Go(func() {
				if err := t.Export(ctx, x); err != nil {
					stop(err)
				} else {
					count(&e.stored)
				}
			})
		}
	}
	r.saving = e
	r.begin(r.life.Save(how))
	err := r.drive(ctx)
	if r.saving = nil; err != nil {
		next := r.life.Abandon(err.Error(), false).Next
		if broken(err) && r.life.Parked() != "" { // or a call that hangs would begin again before the next attempt
			next, r.unpark = next.Park(r.life.Parked().Names()...), time.After(2*attempts.Max)
		}
		r.enter(next)
	}
	return err
}

// notSaved returns the error of a savepoint that has run out of time, or come too late.
func (r *run) notSaved(d lifecycle.Decision) error {
	switch {
	case r.points.taking:
		return Classify(errors.New(d.Why), errPutOff)
	case r.rescuing:
		return errors.New(d.Why)
	case d.After == 0:
		return errEnding
	case r.life.Phase() == lifecycle.Preparing:
		return Classify(errors.New(d.Why), executor.ErrNotRunning)
	}
	return fmt.Errorf("topology %q is not drained after %v, and goes on%s", r.plan.Name, time.Duration(d.After)*time.Millisecond, r.moving())
}
