package askback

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
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// A Job reaches the state of a run while it runs. Give it to the run by WithJob. The zero value is ready for use. Its
// methods may be called from any goroutine but those of the run's operators.
type Job struct{ run atomic.Pointer[run] }

// WithJob has j stand for the run.
func WithJob(j *Job) Option { return func(c *config) { c.job = j } }

// Savepoint writes the state and the positions of all steps, as of one moment, to a new file; see WithSavepoint. The run goes
// on, and reads no input only while it is drained. The file is there whole or not at all.
func (j *Job) Savepoint(ctx context.Context, file string) error {
	r := j.run.Load()
	if r == nil {
		return fmt.Errorf("write savepoint %s: the topology does not run", file)
	}
	_, err := r.save(ctx, savepoint.File(file))
	return err
}

// attempts are those of a savepoint. A task that is restored breaks one.
var attempts = retry.Policy{Min: 10 * time.Millisecond, Max: time.Second, For: time.Minute, Again: broken}

func broken(err error) bool {
	return errors.Is(err, executor.ErrNotRunning) || errors.Is(err, task.ErrMoving)
}

func (r *run) save(ctx context.Context, file savepoint.File) (m *savepoint.Manifest, err error) {
	if err := file.Free(); err != nil {
		return nil, fmt.Errorf("write savepoint %s: %w", file, err)
	}
	err = retry.Do(ctx, attempts, func() error {
		m, err = file.Write(ctx, live{r})
		return err
	})
	return m, err
}

// live is the state of a run. Each Read is one attempt at a savepoint, whose blocks go straight to the reader.
type live struct{ *run }

// A request is such an attempt. It is its own store.
type request struct {
	savepoint.Blocks // nobody reads them again
	ctx              context.Context
	blocks           chan []byte // the tasks wait while it is full
	err              error       // when blocks is closed
}

// Put implements savepoint.Store.
func (q *request) Put(ctx context.Context, block []byte) error {
	select {
	case q.blocks <- slices.Clone(block):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Read implements savepoint.Blocks.
func (l live) Read(ctx context.Context, _ []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		q := &request{ctx: ctx, blocks: make(chan []byte, 4)}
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

// ask hands a request to serve.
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
	case r.opt.noOutput:
		return errors.New("a run without output has no savepoints, since they would tell of output that was never written")
	}
	return nil
}

// serve answers requests, one at a time, until ctx ends. Nothing else quiesces the tasks meanwhile.
func (r *run) serve(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case q := <-r.requests:
			both, stop := context.WithCancelCause(ctx)
			unhook := context.AfterFunc(q.ctx, func() { stop(context.Cause(q.ctx)) })
			q.err = r.export(both, executor.Export{ID: newID(), Store: q}, func() { r.quiesceFor(0) })
			unhook()
			stop(nil)
			close(q.blocks)
		}
	}
}

// export has all tasks write a savepoint: ahead while they work, and the rest at a standstill. It calls goOn once, as soon
// as they need not stand still any more.
func (r *run) export(ctx context.Context, x executor.Export, goOn func()) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	cut, ahead, taken := make(chan struct{}), make(chan struct{}, len(r.tasks)), make(chan struct{}, len(r.tasks))
	x.Cut, x.OnAhead, x.OnTaken = cut, func() { ahead <- struct{}{} }, func() { taken <- struct{}{} }
	var tasks sync.WaitGroup
	for _, t := range r.tasks {
		tasks.Go(func() {
			if err := t.Export(ctx, x); err != nil {
				stop(err)
			}
		})
	}
	await := func(each <-chan struct{}) bool {
		for range r.tasks {
			select {
			case <-each:
			case <-ctx.Done():
			}
		}
		return ctx.Err() == nil
	}
	if await(ahead) {
		if err := r.pause(ctx); err != nil {
			stop(err)
		} else {
			close(cut)
			await(taken)
		}
	}
	goOn()
	tasks.Wait()
	return context.Cause(ctx)
}

// pause is a standstill for a savepoint. It has a limit, since a topology reads no input until it is over.
func (r *run) pause(ctx context.Context) error {
	limit := max(30*time.Second, 4*r.opt.snapshotEvery)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch err := r.standstill(limited); {
	case err != nil && ctx.Err() == nil:
		return fmt.Errorf("topology %q is not drained after %v, and goes on%s", r.plan.Name, limit, r.moving())
	case err == nil && r.all(complete):
		return errEnding
	default:
		return err
	}
}
