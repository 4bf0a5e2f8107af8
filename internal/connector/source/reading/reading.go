// Package reading holds the contract between a source with partitions (package connect) and what
// runs it: its task, and the steps that are fused with it. Both come in the context of Next, so
// they pass through a user's wrappers. What those two may call in a reader is in Capabilities.
package reading

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/eventtime"
)

// A Task is what a source sees of its task. Its methods are called within Next.
type Task interface {
	// Waker returns a function that has the task call Next again. That may be called from any
	// goroutine. Nil means that the run is to be repeatable: the source starts no goroutine.
	Waker() func()
	// Rest follows a call of Next that returns spout.ErrIdle: the next one is due after d, or when
	// the task is woken. Idle reports that the source has read all that there is.
	Rest(d time.Duration, idle bool)
	// Vacant follows Rest if the source has never had a partition. Event time then goes on without the
	// task, even if no IdleAfter is declared: it holds no value, and owes none.
	Vacant()
	// Pace returns the pause between two appends, for which records would wait anyway. Any goroutine may call it.
	Pace() time.Duration
	// Yield returns a flag that the task sets when it wants Next to return. It is for a source that
	// calls the user's code many times in one Next.
	Yield() *atomic.Bool
	// Away sets the outage that the source waits out, also while it emits; nil ends it.
	// The source repeats it each second.
	Away(reason error)
	// Warn logs a failure that holds nothing back. It may be called from any goroutine.
	Warn(what string, cause error)
	// Now returns the time since the task began.
	Now() time.Duration
	// IdleAfter returns the source's IdleAfter; 0 if it declares none.
	IdleAfter() time.Duration

	// Recorded returns the next read that an earlier incarnation has recorded, until Repeated is
	// called. If there is none, free reports whether the source may go on as it likes; it then need
	// not ask again.
	Recorded() (read string, free bool)
	// RecordedVerdicts is Recorded for a source whose output follows from its position, and which records only
	// Blame.Verdicts.
	RecordedVerdicts() (read string, free bool)
	// Repeated reports that the source has done again what Recorded returned.
	Repeated()
	// Record records a read: a choice of the running call that a replay could not make again. No
	// output of the call leaves the task before that is durable.
	Record(read string)

	// GiveUp counts a record that became a dead letter, or was dropped.
	GiveUp(raw []byte, cause error, dead bool)
	// Skips reports whether the user has named a value at which a step has failed ("": the source).
	// The caller then gives it up. Otherwise the call must fail, and its error will have the name.
	// Record tells the source's record from all others; "" if the source does not know it.
	Skips(step, record string, value []byte) bool
	// MaySkip reports whether the user has named any value for Skips. Any goroutine may call it.
	MaySkip() bool
}

// A StuckError is a failure at a place that this incarnation has not passed. Failures at one place
// count as in a row, however far the rest of the source has come meanwhile.
type StuckError struct {
	At  string
	Err error
}

func (e *StuckError) Error() string { return e.Err.Error() }
func (e *StuckError) Unwrap() error { return e.Err }

// Forever is the rest of a source that needs no call until it wakes its task.
const Forever = time.Hour

// Nap is the longest rest of a source that once was polled each millisecond. A user's wrapper of
// it may count on being called, as for a deadline or a second source.
const Nap = 500 * time.Millisecond

// Steps is what a source sees of the steps of its operator.
type Steps struct {
	// Reject applies the source's policy to a record that cannot be decoded, or has a Blame.Fault. Nil: it has none.
	Reject func(id string, raw []byte, cause error) (dead bool)
	// DeadLetters reports that Reject makes dead letters, and drops nothing.
	DeadLetters bool
	// Assign has AssignTime go by the clocks of the partitions. It returns the function that emits
	// the watermark after a clock has been removed. Nil: no step assigns event time.
	Assign func(*eventtime.Clocks) (settle func())
	// Blame is never nil.
	Blame *Blame
}

// Reason returns the reason of a dead letter: valid UTF-8 of at most 1 KiB.
func Reason(cause error) string {
	text := strings.ToValidUTF8(failure.Reveal(cause).Error(), "\ufffd")
	return strings.ToValidUTF8(text[:min(len(text), 1<<10)], "")
}

// A Partitioned source is one of package connect.
type Partitioned interface{ Partitioned() }

// A Volatile source logs ahead by default; see stream.Source.
type Volatile interface{ Volatile() bool }

// A Rejecter is a source without partitions that calls Steps.Reject, as a Partitioned one does.
type Rejecter interface{ Rejects() }

// ErrOtherSource occurs when a reader gets what another kind of source has left.
var ErrOtherSource = OtherInput(errors.New("its positions are those of another kind of source"))

// OtherInput adds the remedy to the reason why a reader cannot take what was left.
func OtherInput(reason error) error {
	return fmt.Errorf("%w: declare the source as it was, or begin it anew with --drop-state and its name", reason)
}

type (
	taskKey  struct{}
	stepsKey struct{}
)

// WithTask returns the context for the calls of a task's source.
func WithTask(ctx context.Context, t Task) context.Context {
	return context.WithValue(ctx, taskKey{}, t)
}

// TaskOf returns the task of a call. Outside of a topology that is one which records nothing.
func TaskOf(ctx context.Context) Task {
	if t, ok := ctx.Value(taskKey{}).(Task); ok {
		return t
	}
	return alone{time.Now()}
}

// WithSteps returns the context for the calls of an operator's source.
func WithSteps(ctx context.Context, s Steps) context.Context {
	return context.WithValue(ctx, stepsKey{}, s)
}

// StepsOf returns the steps of a call.
func StepsOf(ctx context.Context) Steps {
	s, _ := ctx.Value(stepsKey{}).(Steps)
	if s.Blame == nil {
		s.Blame = new(Blame)
	}
	return s
}

type alone struct{ began time.Time }

func (alone) Waker() func()              { return nil }
func (alone) Rest(time.Duration, bool)   {}
func (alone) Yield() *atomic.Bool        { return new(atomic.Bool) }
func (alone) Vacant()                    {}
func (alone) Pace() time.Duration        { return 0 }
func (alone) Away(error)                 {}
func (alone) Warn(string, error)         {}
func (a alone) Now() time.Duration       { return time.Since(a.began) }
func (alone) IdleAfter() time.Duration   { return 0 }
func (alone) Recorded() (string, bool)   { return "", true }
func (alone) Repeated()                  {}
func (alone) Record(string)              {}
func (alone) GiveUp([]byte, error, bool) {}

func (alone) RecordedVerdicts() (string, bool)  { return "", true }
func (alone) Skips(string, string, []byte) bool { return false }
func (alone) MaySkip() bool                     { return false }
