// Package loan notices when user code uses a tuple or an emitter beyond the call that has lent it.
//
// Its flags are plain, as the one by which a Go map notices concurrent writes: a lock or an atomic store for each tuple
// would cost more than the tuple. So one overlap can go unnoticed, and the race detector reports the misuse too.
package loan

import "errors"

// A Misuse is what user code has done with a loan.
type Misuse uint8

// The misuses. The zero value is none.
const (
	KeptTuple Misuse = iota + 1
	LateEmit
	ConcurrentEmit
)

var errs = [...]error{
	KeptTuple: errors.New("a tuple.Tuple was read after the call of Execute that it was given to, and is valid only " +
		"during that call: copy the values that you keep or pass to another goroutine, with String, Int or Decode"),
	LateEmit: errors.New("an emitter was used after the call that it was given to had returned, as from another " +
		"goroutine: let the goroutine send its results on a channel, and emit them within Next, Execute or Tick"),
	ConcurrentEmit: errors.New("an emitter was used concurrently by several goroutines, or a row was not begun, " +
		"filled and emitted once before the next: let goroutines return their results, and emit them after the wait"),
}

// Err returns the cause and the remedy; nil if there was no misuse.
func (m Misuse) Err() error { return errs[m] }

// A Lender is the task that calls user code. It fails when it finds a Misuse, before any more output leaves it.
type Lender struct {
	Misuse  Misuse
	Shut    bool // no call is running, or there was a misuse
	Lenient bool // nothing is checked: the task replays the log of a release that did not check
	Copies  bool // the user's code may keep the bytes of its tuples, so their memory is not used again

	// Typed returns the reader for what ptr points to, or nil. It is how package tuple reaches package codec, which
	// imports it. It is nil under the rules of a release whose Decode knew package msgpack alone.
	Typed func(ptr any) TypedReader
}

// A TypedReader reads what typed steps write into values of one Go type.
type TypedReader interface {
	// Read sets all of what ptr points to, or nothing if it fails. The result shares nothing with v.
	Read(v []byte, ptr any) error
	// Renamed reports whether v may hold a field whose name in typed steps is not that in package msgpack.
	Renamed(v []byte) bool
}

// Nobody is the lender of rows that belong to no task. It is never changed.
var Nobody = &Lender{Lenient: true}

// Report notes a misuse, and returns the error of the first one.
func (l *Lender) Report(m Misuse) error {
	if l.Misuse == 0 {
		l.Misuse = m
	}
	l.Shut = true
	return l.Misuse.Err()
}

// A Guard is the flag of an emitter, which only one goroutine at a time may be in.
type Guard struct {
	Busy   bool
	Used   bool // it has been entered; only the function out of a typed reader sets it
	Lender *Lender
}

// Guarded is a sink of rows, or the context of a task, with a guard. Guard may return nil.
type Guarded interface{ Guard() *Guard }

// Of returns the guard of x; nil if it has none.
func Of(x any) *Guard {
	if g, ok := x.(Guarded); ok {
		return g.Guard()
	}
	return nil
}

// Free reports whether the emitter may be entered without a Check.
func (g *Guard) Free() bool { return !g.Busy && !g.Lender.Shut }

// Check reports and returns the misuse of one who is about to enter the emitter; nil if there is none.
func (g *Guard) Check() error {
	switch l := g.Lender; {
	case l.Lenient:
	case l.Shut:
		return l.Report(LateEmit)
	case g.Busy:
		return l.Report(ConcurrentEmit)
	}
	return nil
}
