package sink

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/gather"
)

// A Stager is an Output whose Checkpoint names records that are staged durably, and are not visible.
// Its Commit, that of bolt.Committer, publishes them. That also follows each Recover, so the output
// must keep a Receipt of what it has published last.
type Stager interface {
	Output
	// Precommit precedes Checkpoint. It makes all records durable, and may close their transaction.
	Precommit() error
	// Abort removes what earlier incarnations have staged and the snapshot does not name. It fails
	// if the output has published more than the snapshot knows of, and has changed nothing then.
	Abort(ctx context.Context) error
}

// TwoPhase is the runtime of a sink that publishes its records when their snapshot is durable.
type TwoPhase struct {
	Runtime
	stager Stager
	begun  bool
}

// Attach is that of Runtime.
func (t *TwoPhase) Attach(ctx bolt.Context, kind string, out Stager) {
	t.stager = out
	t.Runtime.Attach(ctx, kind, out)
	t.staging, t.blind = true, false
}

// Begin precedes each record, and the end of the input. It aborts once. Restore must not: its snapshot
// may turn out not to count, and a newer one needs what it has staged (see bolt.Snapshotter).
func (t *TwoPhase) Begin(ctx context.Context) (err error) {
	if t.begun {
		return nil
	}
	if err = t.Own(ctx); err == nil {
		err = t.stager.Abort(ctx)
	}
	if t.begun = err == nil; bolt.IsPermanent(err) {
		return &gather.OutputError{Err: err}
	}
	return err
}

// Blameless keeps an error of the output from being taken for one of the value that has met it.
func Blameless(err error) error {
	if bolt.IsPermanent(err) {
		return &gather.OutputError{Err: err}
	}
	return notTheValue(err)
}

// Remind is gather.Move.Remind.
func (t *TwoPhase) Remind(after time.Duration) {
	if t.move.Remind != nil {
		t.move.Remind(after)
	}
}

// Unreachable reports whether the sink has a task that cannot reach it, behind a wrapper that passes
// on a context of its own. Remind does nothing then.
func (t *TwoPhase) Unreachable() bool { return t.move.Remind == nil && t.task.Strategy.Name != "" }

// Settling is gather.Move.Settling.
func (t *TwoPhase) Settling() bool { return t.settling() }

// Snapshot implements bolt.Snapshotter. A pending task leaves the output alone.
func (t *TwoPhase) Snapshot() ([]byte, error) {
	if t.Pending == nil {
		if err := t.Begin(t.Context()); err != nil {
			return nil, err
		}
		if err := t.stager.Precommit(); err != nil {
			return nil, err
		}
	}
	return t.Runtime.Snapshot()
}

// Restore implements bolt.Snapshotter.
func (t *TwoPhase) Restore(data []byte) error {
	t.begun = false
	return t.Runtime.Restore(data)
}

// A Receipt names a transaction. The number alone does not: two jobs from copies of one log count
// alike, and end their transactions at other tuples.
type Receipt struct {
	Number int64
	Writer string // random, of the incarnation or the transaction; "" if an earlier release has written it
}

// Match returns an error if the output has another job's transaction in the place of the task's.
func (t *TwoPhase) Match(where string, own, found Receipt) error {
	if found.Number < own.Number || found.Number == own.Number && (found.Writer == own.Writer || found.Writer == "" || own.Writer == "") {
		return nil
	}
	return bolt.Permanent(failure.OutputDiffers.Errorf("sink %q: %w: %s has transaction %d of task %v from another job, which has gone on from a copy of this log; or it has gone back, as to a replica that lagged. "+
		"Go on with the log of that job, or start from a savepoint with --write-again %[1]s",
		t.task.Alias.Operator, bolt.ErrOutputExists, where, found.Number, t.task.Alias))
}

// Older is the error of a task whose output has published more than its log knows of.
func (t *TwoPhase) Older(facts string) error {
	how := "start from a savepoint with"
	if t.Clean() {
		how = "give"
	}
	return bolt.Permanent(failure.OutputDiffers.Errorf("sink %q: %w: %s: the log is older than the output, or another job writes there. "+
		"Go on with the newest log, or keep the output and %s --write-again %[1]s, which writes the later values again",
		t.task.Alias.Operator, bolt.ErrOutputExists, facts, how))
}
