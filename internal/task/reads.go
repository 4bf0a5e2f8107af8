package task

import (
	"fmt"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/topology"
)

// A read of state is an output of the task (docs/design/state.md#reads). It has two steps:
//
//	Readable   the state is no older than what any reader has seen; the caller copies from it
//	Show       calls back when no failure can undo what was copied
//
// A bolt under backtrack needs one small record for that. All other tasks need a snapshot.
type reads struct {
	runs   uint64 // of the operator, in this incarnation
	stored uint64 // how many of them the last stored snapshot covers
	safe   uint64 // the same of the last one that no restart goes back beyond

	finished bool // the operator has; no entry records that

	forRecord, forSnapshot []waitingRead // in the order of their gates
}

// A waitingRead is done when the log is durable up to its gate: an entry, or a run.
type waitingRead struct {
	gate uint64
	done func()
}

// ErrUnreadable occurs while state cannot be read without a wrong answer. It passes.
var ErrUnreadable = operator.ErrUnreadable

// Steps returns the task's steps, for a reader of their state. It must change nothing.
func (c *Core) Steps() *operator.Instance { return c.savepoints.portable() }

// Readable returns an ErrUnreadable if the state may not be shown at this moment.
func (c *Core) Readable() error {
	why := ""
	shower, logs := c.machine.(recovery.Shower)
	switch {
	case c.err != nil, c.consumer.stopping.Load(): // it may stand anywhere in a frame
		why = "it is being stopped"
	case c.phase.onProbation(), c.phase.trial != 0 && c.reads.runs > 0:
		why = "its program has just started, and may yet be refused"
	case c.phase.orders().Flush && c.op.spout == nil: // readers of the earlier plan may have seen their effects
		why = "the tuples in flight of its savepoint are yet to be processed"
	case c.work.Kind != 0 && c.work.Kind != recovery.Deliver:
		why = "it waits for its sink"
	case !logs && c.Status().Fresh: // a zombie may yet show a later checkpoint
		why = "it is being restored, and waits for the other tasks"
	case logs && !shower.Showable(c.consumer.unexecuted()):
		why = "it is being restored, and has yet to process the input that earlier reads have seen"
	default:
		return nil
	}
	return fmt.Errorf("the state of task %v %w: %s", c.cfg.Task.Alias, ErrUnreadable, why)
}

// checkReads fails if a drain has stopped waiting for input that readers had seen before a crash. The log remembers
// what is left of that input. A savepoint does not, so reads would go back after a start from it.
func (c *Core) checkReads() error {
	shower, logs := c.machine.(recovery.Shower)
	if !logs || c.phase.routine || c.phase.parked || c.savepoints.done || shower.Showable(0) {
		return nil
	}
	return fmt.Errorf("task %v has yet to receive input that reads of its state had seen before the crash: "+
		"let this program run until it is ready, and try again", c.cfg.Task.Alias)
}

// Show reports whether the present state is safe from failures. If not, it calls done as soon as it is,
// on the task's goroutine. Done is never called if the incarnation ends before.
func (c *Core) Show(done func()) (safe bool) {
	r := &c.reads
	if r.runs <= r.safe || !c.cfg.Plan.Strategy.ExactlyOnce || c.sink.standsIn() {
		return true
	}
	if !c.logsReads() {
		r.forSnapshot = append(r.forSnapshot, waitingRead{r.runs, done})
		c.handle(recovery.Event{Kind: recovery.SnapshotAwaited})
		return false
	}
	c.handle(recovery.Event{Kind: recovery.Shown, Value: c.consumer.unexecuted()})
	if c.err != nil { // the machine has not got the event
		return false
	}
	gate, durable := c.machine.(recovery.Shower).Gates()
	if gate <= durable {
		return true
	}
	r.forRecord = append(r.forRecord, waitingRead{gate, done})
	return false
}

// logsReads reports whether a record of determinants can hold how far the task has come.
func (c *Core) logsReads() bool {
	_, logs := c.machine.(recovery.Shower)
	repeats := len(c.cfg.Task.In) > 0 && c.cfg.Task.Operator.Pessimism == topology.Optimistic
	return logs && repeats && !c.phase.parked && !c.reads.finished
}

// releaseReads ends the waits that the log's last answer has settled.
func (l *loop) releaseReads() {
	r := &l.reads
	r.forSnapshot = release(r.forSnapshot, r.safe)
	if len(r.forRecord) > 0 {
		_, durable := l.machine.(recovery.Shower).Gates()
		r.forRecord = release(r.forRecord, durable)
	}
}

func release(waiting []waitingRead, durable uint64) []waitingRead {
	for len(waiting) > 0 && waiting[0].gate <= durable {
		waiting[0].done()
		waiting[0] = waitingRead{}
		waiting = waiting[1:]
	}
	return waiting
}

// unexecuted returns how many items of the delivered frame the operator has yet to take.
func (c *consumer) unexecuted() uint64 {
	switch {
	case c.work.Kind != recovery.Deliver:
		return 0
	case c.paused, c.lookahead != nil && c.lookahead.waits:
		return uint64(c.work.Frame.Last()-c.cursor.Seq()) + 1
	}
	return uint64(c.work.Frame.Count)
}
