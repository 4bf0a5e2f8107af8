package bolt

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// ErrOutputExists is returned by a sink that finds the output of an earlier run where it is about to write: the files, the
// rows or the messages are there already. The run cannot go on until the user has removed that output, or has given the
// sink another place.
var ErrOutputExists = errors.New("bolt: output exists already")

// Emitter takes the tuples that a bolt emits; see tuple.Emitter.
type Emitter = tuple.Emitter

// A Bolt consumes tuples, and may emit others.
//
// Threading: one goroutine owns a task. It calls every method of the bolt, one call at a time; a bolt needs no lock, and
// must not pass t, out or bytes read from them to another goroutine or keep them after the call. The task fails
// when it finds a kept t read, or out used concurrently or between calls. It also fails if the factory returns a bolt
// that it has returned before, unless all fields of that are set and it has neither Prepare nor Restore.
//
// Determinism: a restored task consumes the same tuples in the same order again and must emit the same tuples
// and reach the same state. So a bolt takes the time and chance from its Context, never from the machine, and
// does not range over a Go map to emit. A bolt that cannot promise this is declared Nondeterministic when the
// topology is built.
//
// The context of a call ends when the task is stopped or superseded by a newer incarnation. A call that waits for an
// outside system must return then: a call that does not keeps its topology from ending.
//
// An error from Execute, and a field that could not be read as it was asked for, report that this tuple could not be
// processed. The output of the call is taken back and the tuple is tried again by the operator's retries. After that the
// topology fails with a *TupleError, unless the operator declares another policy (topology.Node's DeadLetter and Drop). At
// a panic the task is restarted and tries the tuple once more; at the second one the topology fails, unless the policy
// includes panics (IncludePanics). An error from any other method restarts the task, by its topology.RestartPolicy. An
// error made by Outage is not the tuple's: the task is restarted and consumes the tuple again. The changes of state
// that a failed call has made are taken back too; see the package's comment.
//
// A call may emit any number of tuples. Beyond 4 MiB they leave while it runs, and Emit waits for the targets, or fails
// if the task is stopped. If the call then fails, that output stays. Execute under retries or a policy holds all its output
// in memory instead.
//
// The optional interfaces below are found by type assertion on the value that the operator's factory returns. A
// topology is refused if that has a method which looks like one of theirs and would never be called: with another
// signature, with a pointer receiver that the value lacks, or without its declaration.
type Bolt interface {
	Execute(ctx context.Context, t tuple.Tuple, out Emitter) error
}

// A FrameExecutor takes many tuples in one call, so that it can look up their keys together (state.Map's AtEach) or make one request
// for all of them. It takes at least one tuple of the batch; those that it leaves come again in the next call. A tuple is taken
// as soon as Next or Take has gone to it: to stop early, decide before calling them.
//
// ExecuteFrame must emit the same tuples in the same order, also across streams, ask its Context for the same and reach the same state as calls of Execute would: a restored task
// gets the same tuples in other batches. The runtime calls Execute instead where it handles each tuple by itself: for an operator
// with retries or a policy for errors, for a step of a Chain, and under strategy acker. An error of ExecuteFrame fails the topology, unless
// Outage has made it. Its message id is that of the last tuple taken. So a panic may restart the task more than once, up to its
// topology.RestartPolicy. To learn which tuple is at fault, declare a retry. Problems name a running call Execute.
//
// A type that embeds a FrameExecutor and has its own Execute needs its own ExecuteFrame as well.
type FrameExecutor interface {
	Bolt
	ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out Emitter) error
}

// A bolt that implements io.Closer is closed when its task ends or is killed, whatever happened before: Prepare or Restore
// may have failed.

// A Preparer receives its context before the first tuple, in every incarnation, before state is restored. Now and
// Rand then return what they returned to the task's first Prepare, also after a deploy.
type Preparer interface {
	Prepare(ctx Context) error
}

// A Finisher is called once when all inputs of the task have ended. Its output is sent before the task's own channels end.
type Finisher interface {
	Finish(ctx context.Context, out Emitter) error
}

// A Ticker is called on the interval set when the topology is built. The time is recorded, so that a restored
// task is ticked at the same place with the same time.
//
// When all inputs have ended it is ticked once more, before Finish, with a time up to one interval ahead. A drain
// gives no such tick: what the bolt holds stays in its state.
type Ticker interface {
	Tick(ctx context.Context, now time.Time, out Emitter) error
}

// A WatermarkHandler processes the progress of event time: no tuple with an event time before at follows on any input. When all
// inputs have ended, at is EndOfTime. What it emits comes before the watermark that it passes on with out, a
// tuple.WatermarkEmitter. For a bolt without this method the task passes watermarks on.
//
// A watermark has its place among the tuples, and keeps it when the task is restored.
type WatermarkHandler interface {
	HandleWatermark(ctx context.Context, at time.Time, out Emitter) error
}

// An IdleHandler is called when all sources of its task are idle (topology.Node.CloseIdle), so that it can emit what waits for event time to
// go on. Idle input may go on later. The call has its place among the tuples, and keeps it when the task is restored.
type IdleHandler interface {
	HandleIdle(ctx context.Context, out Emitter) error
}

// EndOfTime is the watermark of inputs that have ended.
var EndOfTime = time.Unix(0, math.MaxInt64)

// A LateCounter counts the tuples that came too late for what they were meant for, such as a window of event time, and how many of them
// it dropped. Both counts are part of the bolt's state.
type LateCounter interface {
	Late() (all, dropped uint64)
}

// A Snapshotter keeps state of its own form, which is stored whole at each snapshot. State of many keys belongs in a
// state.Map, which stores changed entries only. Snapshot's result is not changed afterwards by the bolt.
//
// Restore removes nothing outside: under a strategy that rolls back all tasks together, the task may have read too early which
// snapshot counts, and then another incarnation is restored from a newer one, which counts on what was staged for it. What no
// snapshot covers may be removed from the first call of Execute, Tick, Finish or Snapshot on.
type Snapshotter interface {
	Snapshot() ([]byte, error)
	Restore(data []byte) error
}

// A Committer is a sink whose outside effects become visible together with a snapshot. Snapshot (which it must implement)
// closes the effects staged so far and returns how to finish them; Commit makes exactly that visible and is called when no
// failure can take that snapshot back any more (when it is durable, or, if the strategy rolls back all tasks together, when
// all tasks have theirs), and again after a Restore of it. Commit must be repeatable.
type Committer interface {
	Snapshotter
	Commit() error
}

// A RenameSafe sink keeps no progress outside under Task.Topology, so the topology may continue under another name. A
// Committer that is not RenameSafe keeps a cluster from changing the parallelism of its topology.
type RenameSafe interface {
	Committer
	RenameSafe()
}

// A Context gives a task its identity, and time and chance that a replay repeats.
type Context interface {
	// Task returns the task's identity.
	Task() Task
	// Parallel returns how many tasks an operator or a step has, or 0 if there is none of that name. A bolt needs
	// that of a reader to choose among its tasks, as with tuple.Row's To.
	Parallel(operator string) int
	// State holds the task's keyed state; see state.Open.
	State() *state.Store
	// Now returns the time. It is recorded in the task log, so that a replay returns the same.
	Now() time.Time
	// Rand returns a random number. It is recorded in the task log, so that a replay returns the same.
	Rand() uint64
}

// A Strategy describes to an operator the recovery strategy, and where it is used.
type Strategy struct {
	Name string // such as "backtrack"; "" where a bolt runs outside of a topology
	// ExactlyOnce reports whether each tuple takes effect exactly once on the state of each task.
	ExactlyOnce bool
	// Snapshots reports whether tasks of bolts take snapshots. Where they take none, no Committer ever commits.
	Snapshots bool
	// RollsBack reports whether a failure of any task takes all tasks back to their last common checkpoint. Effects
	// outside that were visible before Commit may then be repeated with other content.
	RollsBack bool
	// Reemits reports whether a tuple that was not processed comes again with another message id.
	Reemits bool
	// InCluster reports whether tasks run in workers of a cluster. The working directory of a worker is its own, and is removed
	// with it: a relative path names none of the user's files there.
	InCluster bool
}

// KeepsIDs reports whether a message id means the same tuple after any failure.
func (s Strategy) KeepsIDs() bool { return s.ExactlyOnce && !s.RollsBack }

// ErrIdentifier is why a topology is refused whose sink recognizes tuples by their message ids, and is no Verifier that says
// otherwise, under a strategy that gives these ids to other tuples after a failure.
var ErrIdentifier = errors.New("the sink recognizes tuples by their message ids, and after a failure under this strategy an id may mean another tuple, " +
	"which it would drop: hold its effects back until Commit (bolt.Committer), or choose the strategy backtrack")

// A Verifier is asked, when the topology is built, whether it can hold its guarantee under a recovery strategy. An error
// refuses the topology; its text names the remedy.
type Verifier interface {
	Verify(s Strategy) error
}

// An Identifier is a sink that recognizes by the message id a tuple that it has processed before, and whose effects outside are
// visible before a snapshot is stored. It must be an operator by itself, so that its tuples and their ids do not depend on the
// order in which a task takes its inputs: that order is durable when a frame leaves a task, and effects do not wait for it.
// Chain rejects it, and so does a topology under a strategy without Strategy.KeepsIDs, unless the sink is a Verifier.
type Identifier interface {
	Bolt
	Identifies()
}

// Task identifies a task: the operator and the instance.
type Task struct {
	// Topology names the topology for as long as its message ids go on. They begin again when the state has moved to
	// another plan, by an upgrade, a rescale or a savepoint, and the topology has another name then.
	Topology string
	// Job is the first of these names. It stays for as long as the state does.
	Job      string
	Alias    msgid.Alias
	Parallel int // how many instances the operator has
	// Strategy is the recovery strategy under which the task runs.
	Strategy Strategy
	// Incarnation distinguishes a restored task from the one that it replaces, which may only be paused. Use it in outside
	// names, such as those of staged files; a bolt's output must not depend on it.
	Incarnation msgid.Incarnation
	// Run names the run of the topology for a sink that keeps its progress outside: it is the same for all incarnations until one is
	// restored from a snapshot (Snapshotter), and no other run has it. 0 for a task with a snapshot.
	Run uint64
	// Drained reports, to a Snapshotter, that a drain has ended the run before, so that no earlier incarnation has processed
	// a tuple after the snapshot from which this one is restored. False promises nothing; in a cluster it always is.
	Drained bool
	// Rules is the earlier stored format under whose rules the task goes on from a log of that format, until that is drained;
	// else 0. Askback's own steps and connectors then behave as that release did.
	Rules int
}
