package executor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/task"
)

// readPatience is how long Read waits for a task that cannot be read.
const readPatience = time.Second

// Read is Visit for an f that copies from the task's state. It returns when no failure can undo what f
// has seen, unless f reports that this is not needed.
//
// While the task is restored or its state is a task.ErrUnreadable, Read tries again for a second. Only
// the last call of f counts.
func (e *Executor) Read(ctx context.Context, f func(*task.Core) (shows bool, err error)) error {
	r := read{f: f}
	err := r.try(ctx, e)
	if Passes(err) {
		err = r.tryAgain(ctx, e, err)
	}
	if err == nil && r.safe != nil {
		err = r.await(ctx)
	}
	if err != nil {
		return err
	}
	if err := e.syncLog(ctx, r.needs); err != nil {
		return fmt.Errorf("the state of task %v %w: %w", r.in.task.Alias, task.ErrUnreadable, err)
	}
	return nil
}

// await returns when the log has what the read has seen.
func (r *read) await(ctx context.Context) error {
	alias := r.in.task.Alias
	select {
	case <-r.safe:
		return nil
	case <-r.in.over:
		return fmt.Errorf("task %v %w", alias, ErrNotRunning)
	case <-ctx.Done():
		return fmt.Errorf("the state of task %v %w: its log has yet to store it", alias, task.ErrUnreadable)
	}
}

// Passes reports whether another Read may succeed after an error.
func Passes(err error) bool {
	return errors.Is(err, ErrNotRunning) || errors.Is(err, task.ErrUnreadable)
}

// A read is one call of Executor.Read.
type read struct {
	f     func(*task.Core) (bool, error)
	in    *incarnation   // that has answered
	safe  chan struct{}  // is closed when the answer may go; nil: it may
	needs checkpoint.Pos // the log must be on the disk up to here
}

func (r *read) try(ctx context.Context, e *Executor) (err error) {
	r.in, err = e.running()
	if err != nil {
		return err
	}
	return r.in.visit(ctx, r.copy)
}

// copy runs on the task's goroutine.
func (r *read) copy(c *task.Core) error {
	if err := c.Readable(); err != nil {
		return err
	}
	shows, err := r.f(c)
	if r.in.log != nil { // f may have seen what the last snapshot has
		r.needs = checkpoint.Pos(r.in.log.stored.Load())
	}
	if err != nil || !shows {
		return err
	}
	r.needs = checkpoint.End
	safe := make(chan struct{})
	if !c.Show(func() { close(safe) }) {
		r.safe = safe
	}
	return nil
}

// tryAgain follows an attempt that has failed with err. Readers take turns, or thousands of them
// would slow the restore that they wait for.
func (r *read) tryAgain(ctx context.Context, e *Executor, err error) error {
	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	select {
	case e.retrying <- struct{}{}:
		defer func() { <-e.retrying }()
	case <-ctx.Done():
		return err
	}
	policy := retry.Policy{Min: time.Millisecond, Max: 20 * time.Millisecond, Again: Passes}
	return retry.Do(ctx, policy, func() error {
		next := r.try(ctx, e)
		if next == nil || ctx.Err() == nil { // else the earlier error says more
			err = next
		}
		return err
	})
}
