package lookup

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
)

// An outcome is how one try has ended.
type outcome struct {
	answer   any
	err      error
	panicked *bolt.PanicError
}

const (
	// grace is how long a function has to return after its context has ended. Only the function can say that its timeout is
	// an outage, so a try does not end with its context.
	grace = time.Second
	// maxStrays is how many functions of a step may be left behind in a process before no other one is called. Go cannot
	// end them.
	maxStrays = 1024
)

var errStrays = bolt.Outage(fmt.Errorf("%d calls of its Lookup have not returned although their context has ended, so it makes no more: "+
	"let the function return when its context ends", maxStrays))

// try calls f once, and waits for it until its timeout and the grace are over.
func (c *Calls) try(f func(context.Context) (any, error)) outcome {
	if c.strays.Load() >= maxStrays {
		return outcome{err: errStrays}
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.of.Timeout)
	defer cancel()
	returned := make(chan outcome, 1)
	var parted atomic.Bool // the function has returned, or was left behind; whoever comes second counts the stray off
	go func() {
		var o outcome
		exited := true
		defer func() {
			if v := recover(); exited {
				if v == nil {
					v = "the function has ended its goroutine (runtime.Goexit)"
				}
				o.panicked = &bolt.PanicError{Alias: c.alias, Value: v, Stack: debug.Stack()}
			}
			if parted.Swap(true) {
				c.strays.Add(-1)
			}
			returned <- o
		}()
		o.answer, o.err = f(ctx)
		if ctx.Err() != nil && !bolt.IsOutage(o.err) && !bolt.IsPermanent(o.err) {
			o = outcome{err: c.late(o.err)}
		}
		exited = false
	}()
	select {
	case o := <-returned:
		return o
	case <-ctx.Done():
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case o := <-returned:
		return o
	case <-timer.C:
	}
	if c.strays.Add(1); parted.Swap(true) {
		c.strays.Add(-1)
		return <-returned
	}
	return outcome{err: c.late(errors.New("the function has not returned although its context has ended"))}
}

// late returns the error of a try whose context ended before its function returned err.
func (c *Calls) late(err error) error {
	switch {
	case c.ctx.Err() != nil:
		return context.Cause(c.ctx)
	case err == nil:
		err = context.DeadlineExceeded
	case !errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
	}
	return fmt.Errorf("no answer within %v: %w", c.of.Timeout, err)
}

// panicError returns the error of a call that has panicked twice. The task need not be restarted: a call changes no state.
func (c *Calls) panicError(p *bolt.PanicError) error {
	if c.of.Panics {
		return fmt.Errorf("panic: %v", p.Value)
	}
	return bolt.Permanent(p)
}
