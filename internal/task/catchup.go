package task

import (
	"cmp"
	"fmt"

	"github.com/askback/askback/msgid"
)

// A CatchUp is what a caller remembers while it waits for a task to process the input that was there
// when it first asked. It outlives incarnations.
type CatchUp struct {
	Inputs []msgid.Seq // the task must consume so much; the caller sets this

	end   int64 // of a source's input, in the unit of its progress; 0: not known yet
	round int64 // that a sequencer had yet to close; see operator.Part.Unclosed
}

// CaughtUp returns "" and the positions of the task's outputs if it has, and else why not.
func (c *Core) CaughtUp(u *CatchUp) (outputs []msgid.Seq, why string) {
	switch {
	case c.Readable() != nil, c.phase.trial != 0, c.Status().Replaying:
		return nil, "is starting, or being restored"
	case c.op.spout != nil && !c.hasRead(u):
		return nil, "has input left to read"
	case c.op.spout == nil && !c.hasConsumed(u.Inputs):
		return nil, "has input left to process"
	case c.op.typed != nil && c.holdsRound(u):
		return nil, "waits for the end of a round of its tables"
	}
	if table, why := c.Steps().Unloaded(); why != "" {
		return nil, fmt.Sprintf("cannot show table %q: %s", table, why)
	}
	for out := range c.cfg.Task.Out {
		outputs = append(outputs, c.emitted(out))
	}
	return outputs, ""
}

// hasRead reports whether a source has come to the end that its input had. One that cannot tell its end
// has when it finds nothing to read, and one whose input is finite when it has finished.
func (c *Core) hasRead(u *CatchUp) bool {
	if c.Status().Finished {
		return true
	}
	if _, away := c.Away(); away != nil {
		return false
	}
	if c.op.reader.CaughtUp != nil {
		if caughtUp, known := c.op.reader.CaughtUp(); known {
			return caughtUp
		}
	}
	lag, measured := int64(0), false
	if c.op.lagger != nil {
		lag, measured = c.op.lagger.Lag()
	}
	done, total := c.Progress()
	switch {
	case measured:
		u.end = cmp.Or(u.end, done+lag)
		return lag == 0 || done >= u.end
	case total > 0:
		return false
	}
	// Through a program's wrapper, a reader still says whether it rests only for an answer; see reading.Task.
	s := &c.source
	return s.pollAt > c.now && !s.held && (s.rest == 0 || s.idle) && c.phase.quiesce() == 0
}

func (c *Core) hasConsumed(inputs []msgid.Seq) bool {
	for i, at := range c.Status().Inputs {
		if i == int(c.work.Input) {
			at.Seq -= msgid.Seq(c.consumer.unexecuted())
		}
		if at.Seq < inputs[i] {
			return false
		}
	}
	return true
}

// holdsRound reports whether the round is still open that has the edits which the task had to consume.
func (c *Core) holdsRound(u *CatchUp) bool {
	round := c.op.typed.Unclosed()
	if u.round == 0 {
		u.round = round
	}
	return round != 0 && round == u.round && !c.Status().Finished
}
