// Package guard keeps a task safe from the code that it calls, which may panic or never return.
package guard

import (
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/msgid"
)

// A Rejection is the value of a panic by which the library rejects a value where it cannot return an error. Its text
// says all, so it is reported without a stack.
type Rejection interface {
	error
	Rejects()
}

// Call calls f, and returns a panic of it as a *bolt.PanicError of the task.
func Call(task msgid.Alias, f func() error) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case Rejection:
			err = &bolt.PanicError{Alias: task, Value: v}
		default:
			err = &bolt.PanicError{Alias: task, Value: v, Stack: debug.Stack()}
		}
	}()
	return f()
}

// abandonAfter is how long the end of a task waits for a call that ignores its context.
const abandonAfter = 5 * time.Second

// Join waits for goroutines whose context has ended. One that stays in a call of the connector is
// left behind: it changes nothing that a later incarnation has, and Close may end its call.
func Join(goroutines *sync.WaitGroup) { routine.Within(abandonAfter, routine.Done(goroutines)) }

// Close closes x if it is an io.Closer.
func Close(x any) error {
	if c, ok := x.(io.Closer); ok {
		return c.Close()
	}
	return nil
}
