package gather

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/msgid"
)

// An Heir is a sink that keeps a position outside, and so must take its output over when the job's state
// has moved to another plan. See package sink. An error ends the incarnation.
type Heir interface {
	// Inspect is called while the task begins, after Restore or Enter. The earlier job may yet go on.
	Inspect(ctx context.Context) error
	// TakeOver is called when the probation is over, before the operator runs.
	TakeOver(ctx context.Context) error
}

// A Move is what a task tells an Heir of its beginning.
type Move struct {
	Begins      bool              // from a savepoint: it has no snapshot of its own
	Incarnation msgid.Incarnation // the savepoint's
	Exact       bool              // see savepoint.Start
	Again       bool              // the user's word: the sink goes on, whatever its output has
	Dropped     bool              // the savepoint has the sink, and the user has given its state up

	// Clean is set if nothing has run since a drain. The task's snapshot is then the log's newest, and
	// no predecessor is alive, so Restore may refuse an output that is ahead. That keeps the log drained.
	Clean bool
	// BySinkKey is set if the sink has several tasks, and its own key chooses among them.
	BySinkKey bool

	Outage *Outage // nil like Here
	Remote Remote
	Run    *guest.Run // nil like Here, and in a worker

	Probation func() bool
	Warn      func(text string)
	// Void declares that the sink ignores its stored position. Only a snapshot tells that to the
	// next run, so a drain takes one even if the task has got no tuple. It is nil like Here.
	Void func()
	// Changed, in TakeOver, has a snapshot follow even if no tuple does. It is nil like Here.
	Changed func()
	// Settling reports whether a drain is under way that a user has asked for, and so not that of a restore
	// point. Settle has a snapshot follow when one begins, even if no tuple does. Remind does the same, or
	// sooner if some time has passed. All are nil like Here.
	Settling func() bool
	Settle   func()
	Remind   func(after time.Duration)
	// Draining reports whether any drain is under way, or has brought the job to a standstill. Any goroutine
	// may call it. It is nil like Here.
	Draining func() bool
	// Postpone tells the task whether a Background sink lets its records wait on purpose, and reports whether it may:
	// not while the job is to stand still. Any goroutine may call it. It is nil like Here.
	Postpone func(wanted bool) bool
	// WhenIdle has the task call a function whenever it runs out of work. An error ends the incarnation.
	// It is nil like Here.
	WhenIdle func(func(context.Context) error)
	// Notice is Warn of a Warner for what only this task has met. It is nil like Here.
	Notice func(text string)
	// BadRows is that of contract.Task. It is nil like Here.
	BadRows func(n int, first error)

	// Here returns the Check after the tuple that is being executed; outside a frame, the zero one.
	// It is nil, like Expect, if the context is no Adopter.
	Here func() Check
	// Expect has the task compare a channel with a Check when it gets there, and store no snapshot
	// until then. If they differ it fails with the given error, or returns that if it knows at once.
	// It ignores a place before the present frame. Any call of the sink may call it.
	Expect func(k Check, differs error) error
}

// A Noted error, within one that is given to Move.Expect, is told when the task fails with it.
type Noted interface {
	error
	Note()
}

// Note tells such an error, and returns it.
func Note(err error) error {
	var noted Noted
	if errors.As(err, &noted) {
		noted.Note()
	}
	return err
}

// An Adopter is the context of a task, or of a step in it. A sink calls it in Prepare, so the task
// reaches the sink also within a chain or a user's wrapper.
type Adopter interface {
	Adopt(step string, h Heir) Move
}

// Adopt calls a context that is an Adopter.
func Adopt(ctx any, step string, h Heir) Move {
	if a, ok := ctx.(Adopter); ok {
		return a.Adopt(step, h)
	}
	return Move{Probation: func() bool { return false }, Warn: func(string) {}, Remote: noTask{}}
}
