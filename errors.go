package askback

import (
	"errors"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/natscheck"
)

// Errors of Run, found by errors.Is. The message of the error itself names task, channel and position.
var (
	// ErrConnect occurs when Run reaches no NATS server, or the server rejects the connection.
	ErrConnect = errors.New("askback: no connection to NATS")
	// ErrServer occurs when the NATS server lacks what a run needs: it is older than 2.11, or has no JetStream.
	ErrServer = errors.New("askback: the NATS server lacks something")
	// ErrInUse occurs when another run uses the directory of WithDir.
	ErrInUse = errors.New("askback: the directory is in use")
	// ErrNondeterministic occurs when an operator, consuming the same input again, did something else than before.
	// Take time and chance from bolt.Context, or declare the operator Nondeterministic (in package stream:
	// Stream.Nondeterministic, or Lookup). A restart does not cure it.
	// It also occurs when a changed program goes on from a log that was not drained; the earlier program can drain it.
	ErrNondeterministic = errors.New("askback: an operator is not deterministic")
	// ErrLogDamaged occurs when the log has lost what its tasks had acknowledged, or cannot be read. Restore it from a
	// copy, or begin with a new one.
	ErrLogDamaged = errors.New("askback: the log is damaged")
	// ErrExists occurs when another run of a topology of that name is connected to the server. Its frames and its log stay
	// untouched.
	ErrExists = errors.New("askback: the topology runs already")
	// ErrOtherPlan occurs when the log that the run is to go on from was made by a program with another plan, which has left
	// no savepoint (see WithDrain), or when this program cannot take some state (see WithDropState). The log stays untouched.
	ErrOtherPlan = errors.New("askback: the log is of another plan")
	// ErrNotDrained occurs when a drain was cut short; see WithDrain. The same program goes on from the log, and one with
	// other functions may fail with ErrNondeterministic.
	ErrNotDrained = errors.New("askback: the run was not drained")
	// ErrNewerFormat occurs when a later release of Askback has written the directory, the log, a
	// journal or a sink's table. The data stays untouched. Build the program with that release.
	ErrNewerFormat = stored.ErrNewer
	// ErrSuperseded occurs when another run of the same topology on the same log has taken over.
	ErrSuperseded = errors.New("askback: superseded by another run")
)

// A classified error prints as the error within, and is also one of the errors above.
type classified struct {
	error
	class error
}

func (e classified) Unwrap() []error { return []error{e.error, e.class} }

// classify adds the error above that err is, if there is one.
func classify(err error) error {
	switch {
	case err == nil, errors.Is(err, ErrNewerFormat):
		return err
	case errors.Is(err, natschan.ErrConnect):
		return classified{err, ErrConnect}
	case errors.Is(err, natscheck.ErrTooOld), errors.Is(err, natscheck.ErrNoJetStream):
		return classified{err, ErrServer}
	case errors.As(err, new(*natslog.PlanError)):
		return classified{err, ErrOtherPlan}
	case errors.As(err, new(*natschan.ClaimedError)):
		return classified{err, ErrExists}
	case errors.Is(err, embed.ErrLocked):
		return classified{err, ErrInUse}
	case errors.As(err, new(*recovery.DivergedError)), errors.As(err, new(*recovery.ReplayError)):
		return classified{err, ErrNondeterministic}
	case errors.As(err, new(*recovery.WentBackError)), errors.Is(err, checkpoint.ErrDamaged), errors.Is(err, checkpoint.ErrWentBack):
		return classified{err, ErrLogDamaged}
	case errors.Is(err, checkpoint.ErrFenced):
		return classified{err, ErrSuperseded}
	}
	return err
}
