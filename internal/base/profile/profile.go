// Package profile takes profiles of this process: where its processor time goes, and who holds its memory. One is taken at a time.
package profile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
)

// The kinds of profiles.
const (
	CPU       = "cpu"       // where processor time goes, by the stack, while the profile is taken
	Heap      = "heap"      // memory in use since the last garbage collection, and all that was allocated, by the stack
	Goroutine = "goroutine" // the stacks of all goroutines
)

// Kinds are all of them.
var Kinds = []string{CPU, Heap, Goroutine}

// MaxDuration is the longest time over which a profile is taken.
const MaxDuration = 5 * time.Minute

// Errors of this package.
var (
	ErrQuery = errors.New("no such profile")
	ErrBusy  = errors.New("another profile of this process is being taken; try again when it is done")
)

// A Query names a profile.
type Query struct {
	Kind     string
	Duration time.Duration // of CPU; the others are of one moment, and do not read it
}

// Check returns ErrQuery unless there is such a profile.
func (q Query) Check() error {
	if !slices.Contains(Kinds, q.Kind) {
		return fmt.Errorf("%w: kind %.40q: want one of %s", ErrQuery, q.Kind, strings.Join(Kinds, ", "))
	}
	if q.Kind == CPU && (q.Duration <= 0 || q.Duration > MaxDuration) {
		return fmt.Errorf("%w: duration %v: want more than 0, and at most %v", ErrQuery, q.Duration, MaxDuration)
	}
	return nil
}

// taking is held while a profile is taken. The runtime has one CPU profile for the process, so there is one lock.
var taking sync.Mutex

// Take returns a profile in the form that "go tool pprof" reads. If ctx ends before the duration, it is the one until then. Samples of
// a task's goroutines have the label "task".
func Take(ctx context.Context, q Query) ([]byte, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	if !taking.TryLock() {
		return nil, ErrBusy
	}
	defer taking.Unlock()
	var b bytes.Buffer
	if q.Kind != CPU {
		err := pprof.Lookup(q.Kind).WriteTo(&b, 0)
		return b.Bytes(), err
	}
	if err := pprof.StartCPUProfile(&b); err != nil { // the program itself takes one
		return nil, fmt.Errorf("%w: %w", ErrBusy, err)
	}
	_ = retry.Sleep(ctx, q.Duration)
	pprof.StopCPUProfile()
	return b.Bytes(), nil
}

// Labelled calls f, and gives the samples of its goroutine, and of those that it starts, the label "task". That costs nothing
// afterwards.
func Labelled(ctx context.Context, task string, f func(context.Context)) {
	pprof.Do(ctx, pprof.Labels("task", task), f)
}
