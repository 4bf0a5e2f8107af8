package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A loop gives events to the recovery machine and performs its actions. It is what the drivers
// share: they report to the machine through it, end the operator's calls, and fail the task.
type loop struct {
	cfg         Config
	ctx         context.Context // of the operator's calls; ends when the incarnation is stopped or superseded
	env         Env
	incarnation msgid.Incarnation
	now         recovery.Tick
	phase       phase
	badRows     atomic.Value // a *badRows; nil: there are none

	machine recovery.Machine
	events  []recovery.Event       // that the machine is still to handle
	answers recovery.Actions       // to events that do not go through the queue; see request
	scratch []byte                 // for signals
	persist func(*recovery.Action) // performs those that concern the log
	diskErr func() error           // nil unless keyed state is on disk
	fetcher fetcher

	op           resolved
	work         recovery.Action // Deliver, Poll, RunTimer or Finish, until it is done
	lends        bool            // user code has the emitters, which are shut between calls; see misuse.go
	paused       bool            // a Deliver stands at a tuple that is to be tried again
	suspended    bool            // the run waits for its targets; see portions.go
	rest         func()          // may suspend it between two calls; may be nil
	suspend      func()          // does so in any case; nil like rest
	determinants determinants
	preparation  preparation
	outputs      *outputs
	tracker      *tracking.Tracker // nil unless the strategy follows tuples
	fields       plainFields
	opening      opening
	maps         *keyed.Store // of the operator
	loans        *keyed.Loans // of these
	load         Load
	appendedAt   recovery.Tick // when the last append began
	flow         recovery.Flow
	runAt        time.Duration // see beginRun

	counters Counters
	lost     Lost
	blamed   string // the name of the value at which a spout has failed; see skip.go
	marks    marks
	reads    reads
	done     bool
	err      error
}

// handle gives an event to the machine, and performs the actions that it returns:
//
//	event ──► queue ──► machine.Step ──► actions, performed in order
//	            ▲                           │
//	            └── Sealed …, Frozen ◄──────┘ of a Freeze
//
// The loop is not entered again while it runs: events that an action leads to are queued, and an Env answers later.
// Neither is the operator called from it: perform takes note of Deliver, Poll, RunTimer and Finish, and Work, whose
// event led to one of them, does it when the loop has come to its end.
func (l *loop) handle(ev recovery.Event) {
	l.events = append(l.events, ev)
	l.drain()
}

func (l *loop) drain() {
	if len(l.events) == 0 {
		return
	}
	if l.diskErr != nil || l.misused() {
		l.fail(nil)
	}
	actions := actionLists.Get().(*recovery.Actions)
	for i := 0; i < len(l.events) && l.err == nil; i++ {
		l.machine.Step(l.events[i], actions)
		for k := range actions.List {
			l.perform(&actions.List[k])
		}
		actions.Reset()
	}
	actionLists.Put(actions)
	clear(l.events)
	l.events = l.events[:0]
}

// actionLists holds the empty lists of actions of all tasks. A list grows with its task's channels, and few tasks run at a time: lists of their
// own took 45 MB with 500 tasks, and were never in the processor's cache.
var actionLists = sync.Pool{New: func() any { return new(recovery.Actions) }}

// manySealed is how many frames are worth a fetch.
const manySealed = 16

// queueSealed queues the frames that were sealed since the last time.
func (l *loop) queueSealed() {
	if len(l.outputs.sealed) >= manySealed {
		l.fetchSealed()
	}
	for i := range l.outputs.sealed {
		s := &l.outputs.sealed[i]
		l.checkShape(l.cfg.Task.Out[s.output], &s.frame)
		l.shorten(s.output)
		l.events = append(l.events, recovery.Event{Kind: recovery.Sealed, Output: s.output, Frame: s.frame})
	}
	l.outputs.taken()
}

// seal seals all frames, also those that rest.
func (l *loop) seal() {
	l.outputs.rouse(true)
	l.sealOpen(0)
}

// sealOpen seals the frames that have been open for that long, and queues them. It does not while a call waits to be tried
// again, since that call's output was taken back.
func (l *loop) sealOpen(age recovery.Tick) {
	if !l.paused {
		l.outputs.seal(age)
		l.queueSealed()
	}
}

// perform performs the machine's actions.
func (l *loop) perform(a *recovery.Action) {
	t := l.cfg.Task
	switch a.Kind {
	case recovery.Deliver, recovery.Poll, recovery.RunTimer, recovery.Finish:
		l.work = *a
	case recovery.Publish:
		l.publish(t.Out[a.Output].Target.Alias, a.Frame.Raw)
	case recovery.Resend:
		l.env.Send(channel.Replay, t.Out[a.Output].Target.Alias, a.Frame.Raw)
	case recovery.Signal:
		l.signal(a)
	case recovery.Free:
		transport.Recycle(a.Frame.Raw)
	case recovery.Append:
		l.appendedAt = l.now
		l.persist(a)
	case recovery.Freeze, recovery.Upload, recovery.Commit:
		l.persist(a)
	case recovery.Done:
		l.done = true
	case recovery.Fail:
		l.complete(a.Err)
		l.fail(l.changed(a.Err))
	}
}

// complete adds to an error of the machine what only the plan knows.
func (l *loop) complete(err error) {
	var back *recovery.RollbackError
	var diverged *recovery.DivergedError
	var replay *recovery.ReplayError
	switch {
	case errors.As(err, &back):
		back.Culprit = l.culprit(back.Channel)
	case errors.As(err, &diverged):
		diverged.Steps, diverged.Spout = makeupOf(l.cfg.Plan.Operator(diverged.ID.Channel.Source.Operator))
	case errors.As(err, &replay):
		replay.Steps, replay.Spout = makeupOf(l.cfg.Plan.Operator(replay.Operator()))
	}
}

// makeupOf returns the steps of an operator that has several, as its note lists them, and whether it is a spout.
func makeupOf(o *topology.Operator) (steps string, isSpout bool) {
	if o == nil {
		return "", false
	}
	if list, fused := strings.CutPrefix(o.Note, "fused: "); fused {
		steps = list
	}
	return steps, o.Spout != nil
}

// signal sends a signal to the other end of its channel.
func (l *loop) signal(a *recovery.Action) {
	to, kind := msgid.Alias{}, channel.Control
	if recovery.FromSource(a.Signal.Kind) {
		to = l.cfg.Task.Out[a.Output].Target.Alias
	} else {
		to = l.cfg.Task.In[a.Input].Source.Alias
	}
	if a.InBand {
		kind = channel.Data
	}
	l.scratch = a.Signal.AppendBinary(l.scratch[:0])
	l.env.Send(kind, to, l.scratch)
}

// culprit names the failed task that causes this rollback; see recovery.RollbackError.
func (l *loop) culprit(channel uint32) string {
	if ch := l.cfg.Plan.Channel(channel - 1); channel != 0 && ch != nil {
		return ch.Source.Alias.String()
	}
	return "the coordinator"
}

// fail stops the core for good. The first error counts. A fault of the local disk is the cause of any
// other, and counts without one too.
func (l *loop) fail(err error) {
	if l.err == nil {
		l.err = cmp.Or(l.stateFault(), err)
	}
}

// stateFault returns the fault of the local disk that has made the state unusable, or nil. A map
// panics at such a fault, and user code may have recovered. So nothing leaves the task without this check.
// A misuse of a tuple or an emitter is such a fault too.
func (l *loop) stateFault() error {
	if l.misused() {
		return l.misuse()
	}
	if l.diskErr == nil {
		return nil
	}
	if err := l.diskErr(); err != nil {
		return fmt.Errorf("keyed state of task %v: %w", l.cfg.Task.Alias, err)
	}
	return nil
}

// emitted implements recovery.Config.Emitted.
func (l *loop) emitted(out int) msgid.Seq { return l.outputs.next(&l.outputs.channels[out]) - 1 }
