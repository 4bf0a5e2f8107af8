package executor

import (
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
)

// ErrKilled is the end of an incarnation by Kill.
var ErrKilled = failure.New(failure.Unknown, "killed")

// errJoin is the end of an incarnation that could not join the transport.
var errJoin = failure.New(failure.Unknown, "join the transport")

// errOutdated is the end of an incarnation that began while the coordinator decided on a newer checkpoint. That is no failure
// of the task. It cannot repeat without end, for each time takes a new decision.
var errOutdated = failure.New(failure.Unknown,
	"a newer checkpoint was committed while the task was restored")

// permanent reports whether a restart cannot cure an error.
func permanent(err error) bool {
	return bolt.IsPermanent(err) || is[*bolt.TupleError](err) && !is[*bolt.PanicError](err) || ofLog(err)
}

// ofLog reports whether an error says that the task cannot go on from its log.
func ofLog(err error) bool {
	return is[*recovery.DivergedError](err) || is[*recovery.ReplayError](err) || is[*recovery.WentBackError](err) ||
		errors.Is(err, checkpoint.ErrFenced) || errors.Is(err, checkpoint.ErrDamaged) || errors.Is(err, task.ErrSnapshot) ||
		errors.Is(err, changelog.ErrDamaged) || errors.Is(err, stored.ErrNewer) || errors.Is(err, state.ErrKind)
}

// is reports whether err is, or wraps, an error of a type.
func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// poisoned reports whether an incarnation has ended with a panic at a tuple which the operator's policy includes. That is no
// failure of the task: it gets further once the tuple is given up.
func (e *Executor) poisoned(err error) bool {
	var at *bolt.TupleError
	return e.opt.Config.Task.Operator.Panics && errors.As(err, &at) && is[*bolt.PanicError](err) && at.ID != (msgid.ID{})
}

// isOutage reports whether an error is no failure of the task: an outside system that it needs is not available. An outage
// may last, and must not make the task FAILED.
func isOutage(err error) bool {
	return bolt.IsOutage(err) || errors.Is(err, errJoin) && !errors.Is(err, channel.ErrClosed) && !errors.Is(err, channel.ErrAddress) ||
		errors.Is(err, checkpoint.ErrUnknown) || errors.Is(err, checkpoint.ErrFull) || errors.Is(err, checkpoint.ErrGone) ||
		errors.Is(err, changelog.ErrLocal)
}

// rolledBack reports whether a task was ended only because others were.
func rolledBack(err error) bool {
	var back *recovery.RollbackError
	return errors.As(err, &back) && !back.Stale
}

// stale reports whether a task has found that it began with an older checkpoint than the others.
func stale(err error) bool {
	var back *recovery.RollbackError
	return errors.As(err, &back) && back.Stale
}
