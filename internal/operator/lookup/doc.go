// Package lookup makes the outside calls of one task, many at a time, and holds the contract between the task and the
// operator that needs them (stream.Lookup).
//
// The operator stays one that takes a tuple at a time. Its task looks ahead: it shows the operator each tuple when that
// has been received, and executes it when its calls are done.
//
//	received ──► Operator.Begin ──► Calls: queued, in flight, pausing ──► done ──► Operator.Answer, Execute
//
// So order, watermarks, error policies, snapshots and drains are those of any operator, and a call is in no snapshot: a
// restored task receives its tuple again, and makes it again.
//
// # Goroutines
//
// Up to Settings.InFlight workers take calls from a queue, and end when it is empty. A worker runs each try on a further
// goroutine, so that it can leave a function behind that ignores its context. Close waits for all but those.
//
// # Bounds
//
// At most 16 × InFlight calls are queued, in flight or answered. The inputs share them, and each
// has at least InFlight. A channel holds three times as many items; then its source takes no
// input.
package lookup

import "github.com/askback/askback/tuple"

// An Operator is a bolt that may need calls for its tuples. Its methods are called on the goroutine of the task.
type Operator interface {
	// Calls returns the operator's calls. If it returns nil, the other methods are not called.
	Calls() *Calls
	// Begin begins the calls that a tuple needs. It emits nothing and reports no error: Execute meets that again.
	Begin(t tuple.Tuple) *Ticket
	// Answer passes a result of Begin to the next Execute, and takes it back. It is done, or nil.
	Answer(t *Ticket)
}
