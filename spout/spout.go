package spout

import (
	"context"
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/tuple"
)

// Emitter takes the tuples that a spout emits; see tuple.Emitter.
type Emitter = tuple.Emitter

// ErrPosition is returned by Seek for a position that the same source cannot have given.
var ErrPosition = errors.New("spout: not a position of this spout")

// ErrIdle is returned by Next when there is no tuple to emit now but may be later. The task calls Next again after a
// pause: about a millisecond, and up to 50 after a long silence.
var ErrIdle = errors.New("spout: nothing to emit now")

// Away returns an error for Next to return while the outside system that it reads is not available, and will be read on by itself. It is
// ErrIdle, so the task waits and is not restarted; and the reason is shown as the task's problem. An outage that only a new
// incarnation can cure is a bolt.Outage.
func Away(reason error) error { return &away{bolt.Outage(reason)} }

type away struct{ error }

func (a *away) Unwrap() []error { return []error{a.error, ErrIdle} }

// A Spout reads replayable, offset-addressed input.
//
// Threading: as for a bolt, one goroutine calls every method, one call at a time.
//
// The output of Next must follow from the position alone: after Seek(p), the same calls emit the same tuples that followed
// Position() == p before. The division of the tuples among calls of Next does not matter.
type Spout interface {
	// Next emits the next tuples, usually one, at most a few. It returns io.EOF when the input has ended (and must not have
	// emitted in that call), and ErrIdle when there is no tuple now. Any other error fails the task, which is restarted and
	// seeks to its last snapshot. Only io.EOF itself ends the input. An error that wraps it, as that of a broken
	// connection does, is a failure.
	//
	// Next must not wait for input, since the task sends nothing meanwhile. Once it has emitted, or in a drain, the
	// topology fails at a call that takes 10 s; at one of 60 s if the spout has never asked for ctx.Done.
	Next(ctx context.Context, out Emitter) error
	// Position appends to dst the encoded position of the next call of Next.
	Position(dst []byte) []byte
	// Seek goes to a position that Position gave, perhaps in an earlier process.
	Seek(position []byte) error
}

// An Opener receives its context before the first call of Next or Seek. Now and Rand then return what they returned
// to the task's first Open. In a task that logs ahead they return new values.
type Opener interface {
	Open(ctx bolt.Context) error
}

// A Progresser reports its progress, in a unit of its own (such as bytes). Total is 0 if unknown. Progress is called on the
// task's goroutine.
type Progresser interface {
	Progress() (done, total int64)
}

// A Lagger reads an input without an end, and reports how far it is behind what has been written there, in the unit of its progress. Known is
// false while it has not found out. Lag is called often, on the task's goroutine, and must not wait.
type Lagger interface {
	Lag() (behind int64, known bool)
}

// An Acker receives the outcome of its tuples, under a strategy that follows them (acker). The n-th tuple that the spout
// has emitted since it was opened is number n; a call concerns one. The runtime itself emits failed tuples again; Acker is
// for spouts that notify others. Both are called on the task's goroutine, never within Next.
type Acker interface {
	// Ack reports that a tuple, and all tuples emitted because of it, are processed.
	Ack(n uint64)
	// Fail reports that it was not processed in time, and will be emitted again.
	Fail(n uint64)
}

// A Releaser hears how far its input is not needed any more, so that it can be removed, or committed where it comes from.
type Releaser interface {
	// Release reports that no restored task will seek before a position, which Position gave: durable snapshots cover all that came of the input before it, and the log has no
	// older one. It is called now and then, some minutes late if the servers sync their disks late, with positions that rise; also of an earlier incarnation, if the spout has
	// sought to it. It is called on the task's goroutine, never within Next, and must not wait for an outside system.
	//
	// Under strategies without a log of the spout's task (none) it is never called. A source that needs it is a bolt.Verifier, and refuses them.
	Release(position []byte)
}

// A Pacer holds back tuples by the clock.
type Pacer interface {
	// Hurry(true) reports that the task was restored and repeats the output of its predecessor: others wait for it, so the
	// spout must not hold back. Hurry(false) reports that it has caught up. It is called on the task's goroutine.
	Hurry(on bool)
}

// A spout that implements io.Closer is closed when its task ends or is killed.

// A Source makes the spout of each task. A topology is built from sources, since each task needs its own.
// A task fails if it gets a spout that another one has had.
type Source interface {
	New() Spout
}

// Func is a Source made of a function.
type Func func() Spout

// New calls f.
func (f Func) New() Spout { return f() }
