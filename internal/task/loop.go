package task

import (
	"cmp"
	"errors"
	"strings"
	"sync"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// handle gives an event to the machine, and performs the actions that it returns:
//
//	event ──► queue ──► machine.Step ──► actions, performed in order
//	            ▲                           │
//	            └── Sealed …, Frozen ◄──────┘ of a Freeze
//
// The loop is not entered again while it runs: events that an action leads to are queued, and an Env answers later.
// Neither is the operator called from it: perform takes note of Deliver, Poll, RunTimer and Finish, and Work, whose
// event led to one of them, does it when the loop has come to its end.
func (c *Core) handle(ev recovery.Event) {
	c.events = append(c.events, ev)
	c.drain()
}

func (c *Core) drain() {
	if len(c.events) == 0 {
		return
	}
	if c.disk {
		c.fail(nil)
	}
	actions := actionLists.Get().(*recovery.Actions)
	for i := 0; i < len(c.events) && c.err == nil; i++ {
		c.machine.Step(c.events[i], actions)
		for k := range actions.List {
			c.perform(&actions.List[k])
		}
		actions.Reset()
	}
	actionLists.Put(actions)
	clear(c.events)
	c.events = c.events[:0]
}

// actionLists holds the empty lists of actions of all tasks. A list grows with its task's channels, and few tasks run at a time: lists of their
// own took 45 MB with 500 tasks, and were never in the processor's cache.
var actionLists = sync.Pool{New: func() any { return new(recovery.Actions) }}

// queueSealed queues the frames that were sealed since the last time.
func (c *Core) queueSealed() {
	for i := range c.outputs.sealed {
		s := &c.outputs.sealed[i]
		c.checkShape(c.cfg.Task.Out[s.output], &s.frame)
		c.events = append(c.events, recovery.Event{Kind: recovery.Sealed, Output: s.output, Frame: s.frame})
	}
	c.outputs.taken()
}

// seal seals the frames that have been open for that long, and queues them. It does not while a call waits to be tried
// again, since that call's output was taken back.
func (c *Core) seal(age recovery.Tick) {
	if !c.retry.waits {
		c.outputs.seal(age)
		c.queueSealed()
	}
}

// perform performs the machine's actions.
func (c *Core) perform(a *recovery.Action) {
	t := c.cfg.Task
	switch a.Kind {
	case recovery.Deliver, recovery.Poll, recovery.RunTimer, recovery.Finish:
		c.work = *a
	case recovery.Publish:
		c.env.Send(channel.Data, t.Out[a.Output].Target.Alias, a.Frame.Raw)
	case recovery.Resend:
		c.env.Send(channel.Replay, t.Out[a.Output].Target.Alias, a.Frame.Raw)
	case recovery.Signal:
		c.signal(a)
	case recovery.Free:
		transport.Recycle(a.Frame.Raw)
	case recovery.Append:
		c.appendedAt = c.now
		c.env.Append(c.era, a.Data)
	case recovery.Freeze:
		c.freeze(a.Full)
	case recovery.Upload:
		if c.capture != nil {
			c.capture.due, c.capture.tentative = true, a.Tentative
			c.storeCapture()
		}
	case recovery.Commit:
		c.commit()
	case recovery.Done:
		c.done = true
	case recovery.Fail:
		c.complete(a.Err)
		c.fail(c.changed(a.Err))
	}
}

// complete adds to an error of the machine what only the plan knows.
func (c *Core) complete(err error) {
	var back *recovery.RollbackError
	var diverged *recovery.DivergedError
	var replay *recovery.ReplayError
	switch {
	case errors.As(err, &back):
		back.Culprit = c.culprit(back.Channel)
	case errors.As(err, &diverged):
		diverged.Steps = stepsOf(c.cfg.Plan.Operator(diverged.ID.Channel.Source.Operator))
	case errors.As(err, &replay):
		replay.Steps = stepsOf(c.cfg.Plan.Operator(replay.Operator()))
	}
}

// stepsOf returns the steps of an operator that has several, as its note lists them.
func stepsOf(o *topology.Operator) string {
	if o == nil {
		return ""
	}
	steps, fused := strings.CutPrefix(o.Note, "fused: ")
	if !fused {
		return ""
	}
	return steps
}

// signal sends a signal to the other end of its channel.
func (c *Core) signal(a *recovery.Action) {
	to, kind := msgid.Alias{}, channel.Control
	if recovery.FromSource(a.Signal.Kind) {
		to = c.cfg.Task.Out[a.Output].Target.Alias
	} else {
		to = c.cfg.Task.In[a.Input].Source.Alias
	}
	if a.InBand {
		kind = channel.Data
	}
	c.scratch = a.Signal.AppendBinary(c.scratch[:0])
	c.env.Send(kind, to, c.scratch)
}

// culprit names the failed task that causes this rollback; see recovery.RollbackError.
func (c *Core) culprit(channel uint32) string {
	if ch := c.cfg.Plan.Channel(channel - 1); channel != 0 && ch != nil {
		return ch.Source.Alias.String()
	}
	return "the coordinator"
}

// fail stops the core for good. The first error counts. A fault of the local disk is the cause of any
// other, and counts without one too.
func (c *Core) fail(err error) {
	if c.err == nil {
		c.err = cmp.Or(c.stateFault(), err)
	}
}
