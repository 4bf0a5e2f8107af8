package contract

import (
	"sync"
	"time"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/savepoint"
)

// A Task is the bolt.Context of a running task. Who wraps one forwards all of it, by embedding.
type Task interface {
	// Restored reports, in Prepare, whether the task goes on from a snapshot or a savepoint.
	Restored() bool
	// Muted reports whether sinks must not be run.
	Muted() bool
	// Adopted reports whether a step has called gather.Adopt.
	Adopted(step string) bool
	// LargeState returns the size, in bytes, from which keyed state is stored in files; 0: unknown.
	LargeState() int
	// EventTime returns how far event time has come, for steps that do not store it.
	EventTime() eventtime.Moment
	// Watermarks returns the least and the newest watermark of the task's inputs.
	Watermarks() eventtime.Watermarks
	// Deploy returns a number that changes when the program may have. It is a determinant.
	Deploy() uint64
	// Record makes a number from outside a determinant: a replay gets the one that was given first.
	Record(fresh uint64) uint64
	// InFuture reports whether a timestamp, in Unix ns, is more than a tolerance ahead of the clock. A replay gets the
	// same answer, also in a spout. A clock that was never set has no future.
	InFuture(at int64, tolerance time.Duration) bool
	// Shared returns memory that all tasks of a local run share; else nil. What a task reads there needs Record.
	Shared() *sync.Map
	// WarnHere warns of what may concern this task alone. Of gather.Warn only an operator's first task is heard.
	WarnHere(step, text string)
	// BadRows shows that n rows keep a result from changing, and why one does. 0 ends that. Any goroutine may call it.
	BadRows(n int, first error)
	// Steer is called in Prepare, for the edge from one of the task's streams to an operator.
	Steer(stream, to string, by *lane.Steering)
	// SendSample emits a tuple.Sample to each task of an operator that reads this one.
	SendSample(to string, at int64)
}

// TaskOf returns a bolt.Context as a Task; NoTask if it is none, as in a test.
func TaskOf(ctx any) Task {
	if t, ok := ctx.(Task); ok {
		return t
	}
	return NoTask{}
}

// NoTask is the Task of an operator that no task runs.
type NoTask struct{}

func (NoTask) Restored() bool                       { return false }
func (NoTask) Muted() bool                          { return false }
func (NoTask) Adopted(string) bool                  { return false }
func (NoTask) Deploy() uint64                       { return 0 }
func (NoTask) Record(fresh uint64) uint64           { return fresh }
func (NoTask) InFuture(int64, time.Duration) bool   { return false }
func (NoTask) Shared() *sync.Map                    { return nil }
func (NoTask) WarnHere(string, string)              {}
func (NoTask) BadRows(int, error)                   {}
func (NoTask) SendSample(string, int64)             {}
func (NoTask) LargeState() int                      { return 0 }
func (NoTask) EventTime() eventtime.Moment          { return eventtime.None }
func (NoTask) Steer(string, string, *lane.Steering) {}
func (NoTask) Watermarks() eventtime.Watermarks {
	return eventtime.Watermarks{Least: eventtime.None, Newest: eventtime.None}
}

// An UnusedRow is the error of a bad row from which no result follows; see Task.BadRows.
type UnusedRow struct{ Text string }

func (e UnusedRow) Error() string { return e.Text }

// A Refusing emitter fails the running call if it has refused a tuple. Err returns why.
type Refusing interface{ Err() error }

// An Output is the emitter of a running task.
type Output interface {
	Refusing
	// Forgive lets the call go on: the operator has applied a policy to the refused tuple.
	Forgive()
}

// A Typed operator is of package stream. The task calls its X, an *operator.Instance, directly.
type Typed[X any] interface{ Typed() X }

// A Declarer tells its steps without running; see operator.Instance. C is bolt.Context.
type Declarer[C any] interface {
	Outline(tasks int) []savepoint.Declared
	Rehearse(C) []savepoint.Declared
}

// A Composed operator is made of steps.
type Composed interface {
	// Culprit returns the step whose call has panicked, and its tuple in words; "" if there is none.
	Culprit() (step, tuple string)
	// Unsaved calls yield for each step that has no snapshot of its own.
	Unsaved(yield func(step string, part any))
}

// A Chain is the bolt of a bolt.Chain. B is bolt.Bolt.
type Chain[B any] interface {
	Composed
	// Parts calls yield for each step. Their state moves by their names.
	Parts(yield func(step string, b B))
	// KeepsState reports whether a step does.
	KeepsState() bool
}

// A Through is the spout of a spout.Through. Its rows come from an S, a spout.Spout.
type Through[S any] interface{ Source() S }
