package source

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
)

// guarded calls a connector, and returns a panic of it as an error of the task.
func guarded(task msgid.Alias, call func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &bolt.PanicError{Alias: task, Value: v, Stack: debug.Stack()}
		}
	}()
	return call()
}

// abandonAfter is how long the end of a task waits for a call that ignores its context.
const abandonAfter = 5 * time.Second

// join waits for goroutines whose context has ended. One that stays in a call of the connector is
// left behind: it changes nothing that a later incarnation has, and Close may end its call.
func join(goroutines *sync.WaitGroup) {
	ended := make(chan struct{})
	go func() {
		goroutines.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(abandonAfter):
	}
}

// closed closes x if it is an io.Closer.
func closed(x any) error {
	if c, ok := x.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// isOutage reports whether an error of a connector is to be waited out.
func isOutage(err error) bool { return bolt.IsOutage(err) && !bolt.IsPermanent(err) }

// failed returns the error of a partition's Read for the task. That of a partition which had caught
// up is new, whatever earlier incarnations have met.
func (p *partition) failed(at int64, err error) error {
	if err = failure("partition "+p.name, err); p.passed {
		return err
	}
	return &reading.StuckError{At: fmt.Sprint(p.name, "@", at), Err: err}
}

// failure returns an error of a connector for the task. That must not take it for the end of the
// input, or for a pause, because of what it wraps: a broken connection often is an io.EOF.
func failure(what string, err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, spout.ErrIdle) {
		return fmt.Errorf("%s: %w", what, err)
	}
	flat := fmt.Errorf("%s: %v", what, err)
	if bolt.IsPermanent(err) {
		return bolt.Permanent(flat)
	}
	return flat
}
