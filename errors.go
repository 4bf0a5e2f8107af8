package askback

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// Errors of Run and of reads, found by errors.Is. The message of the error itself names task, channel and position.
var (
	// ErrConnect occurs when Run reaches no NATS server, or the server rejects the connection.
	ErrConnect = errors.New("askback: no connection to NATS")
	// ErrServer occurs when the NATS server lacks what a run needs: it is older than 2.11, or has no JetStream.
	ErrServer = errors.New("askback: the NATS server lacks something")
	// ErrInUse occurs when another run uses the directory of WithDir.
	ErrInUse = errors.New("askback: the directory is in use")
	// ErrNondeterministic occurs when an operator, consuming the same input again, did something else than before.
	// Take time and chance from bolt.Context, or declare the operator Nondeterministic (in package stream:
	// Stream.Nondeterministic, or Lookup). A spout keeps all its state in its position, or declares LogAhead.
	// A restart does not cure it.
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
	ErrOtherPlan = local.ErrOtherPlan
	// ErrNotDrained occurs when a drain was cut short; see WithDrain. The same program goes on from the log, and one with
	// other functions may fail with ErrNondeterministic.
	ErrNotDrained = local.ErrNotDrained
	// ErrNewerFormat occurs when a later release of Askback has written the directory, the log, a
	// journal or a sink's table. The data stays untouched. Build the program with that release.
	ErrNewerFormat = stored.ErrNewer
	// ErrSuperseded occurs when another run of the same topology on the same log has taken over.
	ErrSuperseded = errors.New("askback: superseded by another run")
	// ErrUnavailable occurs when state cannot be read just now: the job does not run, a task is being restored, or
	// a table is loading or has a bad row. A later read may succeed.
	ErrUnavailable = errors.New("askback: the state is not available")
)

// classify adds the error above that err is, if there is one.
func classify(err error) error {
	err = failure.Redact(err)
	switch {
	case err == nil, errors.Is(err, ErrNewerFormat):
		return err
	case errors.Is(err, natschan.ErrConnect):
		return local.Classify(err, ErrConnect)
	case errors.Is(err, natscheck.ErrTooOld), errors.Is(err, natscheck.ErrNoJetStream):
		return local.Classify(err, ErrServer)
	case errors.As(err, new(*natslog.PlanError)):
		return local.Classify(err, ErrOtherPlan)
	case errors.As(err, new(*natschan.ClaimedError)):
		return local.Classify(err, ErrExists)
	case errors.Is(err, embed.ErrLocked):
		return local.Classify(err, ErrInUse)
	case errors.As(err, new(*recovery.DivergedError)), errors.As(err, new(*recovery.ReplayError)):
		return local.Classify(err, ErrNondeterministic)
	case errors.As(err, new(*recovery.WentBackError)), errors.Is(err, checkpoint.ErrDamaged), errors.Is(err, checkpoint.ErrWentBack):
		return local.Classify(err, ErrLogDamaged)
	case errors.Is(err, checkpoint.ErrFenced):
		return local.Classify(err, ErrSuperseded)
	}
	return err
}

// A StuckError reports tasks that did not end although the run was stopped: a method of their operator has not returned,
// and does not heed its context. Their goroutines are left behind.
type StuckError struct {
	Waited time.Duration // since the run was stopped
	Tasks  []StuckTask
}

// A StuckTask is a task that did not end.
type StuckTask struct {
	Alias  msgid.Alias
	Method string        // of the operator, such as "Execute"; "" if it is in none of those that take a context
	For    time.Duration // since the task called the method, or began the frame of tuples that it works on
	// First and Last are the message ids of the frame whose tuples Execute works on; zero for other methods.
	First, Last msgid.ID
}

// Error names each task, its operator and the method.
func (e *StuckError) Error() string {
	lines := make([]string, len(e.Tasks))
	for i, t := range e.Tasks {
		c := executor.Call(t)
		lines[i] = fmt.Sprintf("operator %q, task %v %s", t.Alias.Operator, t.Alias, c.Stuck())
	}
	return fmt.Sprintf("askback: %d s after the run was stopped %s: an operator must return when its context ends; the goroutine is left behind",
		int(e.Waited.Seconds()), strings.Join(lines, "; "))
}

// stuckError returns the error of calls that have not returned; nil if there are none.
func stuckError(calls []executor.Call, waited time.Duration) error {
	if len(calls) == 0 {
		return nil
	}
	e := &StuckError{Waited: waited}
	for _, c := range calls {
		e.Tasks = append(e.Tasks, StuckTask(c))
	}
	return e
}
