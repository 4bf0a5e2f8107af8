package connect

import (
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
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
