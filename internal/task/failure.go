package task

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// survivesErrors reports whether an incarnation of the operator's tasks may go on after a call of Execute has failed.
func survivesErrors(op *topology.Operator) bool {
	return op.Retry.Times > 0 || op.OnError != topology.Fail
}

// failed takes back the output and the changes of a failed call of Execute. The tuple is tried again, given up if the
// operator's policy declares that, or fails the task. It reports whether the frame is to be left: for a pause, or for
// good.
func (c *consumer) failed(t tuple.Tuple, err error) (leave bool) {
	c.outputs.rollback()
	op := c.cfg.Task.Operator
	switch {
	case c.ctx.Err() != nil: // the task is being stopped, and the call has returned for that
		c.fail(context.Cause(c.ctx))
		return true
	case bolt.IsOutage(err), gather.OfOutput(err), c.stateFault() != nil:
		c.fail(fmt.Errorf("operator %q, task %v: %w", op.Name, c.cfg.Task.Alias, err))
		return true
	case bolt.IsPermanent(err):
		c.fail(c.tupleError(t, err))
		return true
	}
	restart := c.takeBack()
	c.retry.tries = max(c.retry.tries, c.cfg.Panics.tries[t.ID()])
	if c.retry.tries < op.Retry.Times {
		c.counters.Retries++
		c.determinants.again()
		c.retry.tries++
		if restart {
			c.retryAfterRestart(t)
			return true
		}
		// The call may have taken long, so c.now is old: the pause begins with the next Tick.
		c.paused, c.retry.pause = true, recovery.Tick(op.Retry.Backoff.Milliseconds())
		c.retry.at = c.now + min(c.retry.pause, 1)
		return c.retry.at > c.now
	}
	c.retry.tries = 0
	c.determinants.done()
	if op.OnError == topology.Fail {
		c.fail(c.tupleError(t, c.undo.explain(err)))
		return true
	}
	if restart {
		c.giveUpAfterRestart(t, err)
		return true
	}
	c.giveUp(t, recovery.Reason(err.Error()), err)
	return c.err != nil
}

// beginBackoff begins, at a Tick, the pause that failed has asked for.
func (c *consumer) beginBackoff() {
	if c.retry.pause > 0 {
		c.retry.at, c.retry.pause = c.now+c.retry.pause, 0
	}
}

// maxTupleText bounds the text of a tuple in an error, in bytes.
const maxTupleText = 512

// tupleError names the tuple that the operator could not process. The error of a fused operator may already name the step.
func (c *consumer) tupleError(t tuple.Tuple, err error) *bolt.TupleError {
	e := &bolt.TupleError{Err: err}
	var begun *bolt.TupleError
	if errors.As(err, &begun) {
		*e = *begun
	}
	e.Alias, e.ID = c.cfg.Task.Alias, t.ID()
	e.Skip = c.blame(e)
	c.cfg.Panics.at = c.suspect(t) // for Panics.Ended: the error has no room for it
	if e.Tuple == "" {
		e.Tuple = t.Summary(maxTupleText) + c.inBatch(err)
	}
	return e
}

// Panicked names the tuple in the error of a panic, if Execute was running, and the step of a fused operator.
func (c *Core) Panicked(p *bolt.PanicError) error {
	if fault := c.stateFault(); fault != nil {
		return fault
	}
	step, text := "", ""
	if x := c.op.composed; x != nil {
		_ = guard.Call(c.cfg.Task.Alias, func() error { // the operator has panicked, and may again
			step, text = x.Culprit()
			return nil
		})
	}
	var e *bolt.TupleError
	switch {
	case c.op.bolt != nil && c.work.Kind == recovery.Deliver:
		e = c.consumer.tupleError(c.consumer.cursor.Tuple(), p)
	case c.op.spout != nil || step != "":
		e = &bolt.TupleError{Alias: c.cfg.Task.Alias, Position: c.position(), Err: p, Skip: c.offer(c.blamed)}
	default:
		return p
	}
	if step != "" {
		e.Step = step
	}
	if text != "" {
		e.Tuple = text
	}
	return e
}

// givenUp reports whether a tuple of the delivered frame is not to be executed.
func (c *consumer) givenUp(seq msgid.Seq) bool {
	return slices.ContainsFunc(c.work.GivenUp, func(g recovery.GivenUp) bool { return g.Seq == seq })
}

// giveUpAgain gives a tuple up if the record holds that it was given up before. It reports whether it does.
func (c *consumer) giveUpAgain(t tuple.Tuple) bool {
	seq := t.ID().Seq
	for _, g := range c.work.GivenUp {
		if g.Seq != seq {
			continue
		}
		sum, reason := reading.CutSum(g.Reason)
		if sum != "" && sum != reading.Sum(t.Encoded()) {
			c.misjudged(t)
		}
		if c.err == nil {
			c.giveUp(t, reason, errors.New(reason))
		}
		return true
	}
	return false
}

// giveUp drops a tuple or emits it as a dead letter, if the operator declares those, and counts it. The reason is
// recorded, or read from the record in a replay.
func (c *consumer) giveUp(t tuple.Tuple, reason string, err error) {
	id, policy := t.ID(), topology.Drop
	c.request(recovery.Event{
		Determinant: recovery.DeterminantGivenUp, Input: c.work.Input, Value: uint64(id.Seq),
		Reason: reading.Sum(t.Encoded()) + reason,
	})
	if c.cfg.Task.Operator.OnError == topology.DeadLetter {
		out := c.outputs.on(topology.DeadStream)
		if e := out.Emit(id.String(), reason, t.Encoded()); e != nil {
			c.outputs.rollback()
			c.fail(bolt.Permanent(c.tupleError(t, fmt.Errorf("%w; and it cannot become a dead letter: %w", err, e))))
			return
		}
		c.called()
		policy = topology.DeadLetter
		c.lost.Dead++
	} else {
		c.lost.Dropped++
	}
	c.determinants.done()
	if c.tracker != nil {
		c.tracker.Executed(id.Seq)
	}
	c.logGivenUp(zap.Stringer("id", id), err)
	if c.cfg.OnLost != nil {
		stream := c.cfg.Task.In[c.work.Input].EdgeOf(t).Stream.Name
		c.cfg.OnLost(GivenUp{ID: id, Stream: stream, Policy: policy, Err: err, Tuple: slices.Clone(t.Encoded())})
	}
}

func (l *loop) logGivenUp(id zap.Field, err error) {
	if n := l.lost.Dead + l.lost.Dropped; n <= 10 || n&(n-1) == 0 { // a log line for each of a million is of no use
		l.cfg.Log.Warn(withhold.GivenUp, id, zap.Uint64("given up so far", n), zap.Error(err))
	}
}

// A GivenUp is a tuple that an operator could not process and gave up by its declared policy, or by the user's word.
type GivenUp struct {
	ID     msgid.ID // zero for a record of a source; the tuple then has RecordFields
	Stream string   // on which the tuple was emitted
	Policy topology.ErrorPolicy
	Err    error  // of the last try
	Tuple  []byte // msgpack
}
