// Package process executes a Process: it calls the processor for values, timers and ticks in the order
// of their times, and opens its timers and its state.
package process

import (
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// A Spec tells what the compiler knows about a Process.
type Spec struct {
	Ports     []Port
	Trust     operator.Trust
	Outlet    *operator.Outlet // of all its outputs; open during each call of the processor
	Tick      time.Duration    // its interval, if the step goes by processing time; else 0
	Clocked   bool             // it does
	InTime    bool             // time passes in the step: it has an input with event time, or is Clocked
	CloseIdle bool
	HasPolicy bool // a failed value is tried again or given up

	Interleaves bool // the order of its values with event time depends on how far a task before it is ahead
	Overtaken   bool // a later step goes on while its sources are idle
	First       bool // no step with state comes before it in its operator
}

// A Task runs a Process in one task. It gives each call its time, and puts timers, the expiry of keys and waiting
// values into the order of their times. At one time the values come first, then the timers, and then keys expire.
type Task struct {
	Spec
	expiry.Time
	x     operator.Host
	own   state.Opener // the step's part of the store
	lanes []lane
	edge  int // of the value that comes to a port with several edges

	caller  keyed.Caller
	key     []byte         // of the running call
	journal *keyed.Journal // nil unless the task continues after a failed call
	loans   *keyed.Loans   // of the task's store

	timers    []*Timers
	lifetimes []*expiry.Lifetimes
	expiring  []*State         // that have these
	expiries  []*expiry.Former // in place of lifetimes, under the rules of formats 1 and 2
	holding   []*lane          // a lane of each port that has a hold
	waits     bool             // values wait there until event time has passed them
	origin    *operator.Origin // orders the values of one port and time by their channels
	unknown   bool             // some lane has event time, and does not know the times of its values
	Copies    bool             // a state holds []byte, so those of the input values are copied

	// Only a step with timers or expiring state stores its time. Any other stays without state, so it can be rescaled.
	active bool
	plain  bool                      // each value is taken at once, at the time of the step
	opened bool                      // the processor's Open has returned
	kept   *state.Map[string, int64] // Now, Mark and the next two; nil under the rules of formats 1 and 2
	reach  int64                     // the largest distance from a call to a timer that it has set
	ended  bool                      // event time has ended
	loaded bool                      // these and the queues have been read from the state
	once   bool                      // timers fire for the last time: those that they set do not

	closing    bool // CloseIdle moves the step's time, and no watermark
	timersLast bool // a timer fires after the values of its time; see rules.Rules.TimersFollowValues
}

// New makes the step. Open calls the processor's method of that name, if it has one. The caller adds
// the ports, by Port.
func New(x operator.Host, s Spec, open func(bolt.Context) error) (*Task, *operator.Part) {
	p := &Task{Spec: s, x: x, Time: expiry.Time{Now: timeline.Min, Mark: timeline.Min, Call: expiry.Call{At: timeline.Min}, Clock: x.Now}}
	prepare := func(ctx bolt.Context) error {
		p.own, p.caller.Missed = ctx, p.missed
		p.loans = (*keyed.Store)(ctx.State()).Loans()
		if p.HasPolicy && x.Rules().UndoesFailedCalls() {
			p.journal = (*keyed.Store)(ctx.State()).Journal()
		}
		if p.divisible() {
			(*keyed.Store)(x.ForUser().State()).CalledBy(&p.caller)
		}
		if err := open(x.ForUser()); err != nil {
			return err
		}
		return p.open()
	}
	return p, &operator.Part{
		Prepare: prepare, Advance: p.advance, End: p.end, Settle: p.settle, Edge: &p.edge, Imported: p.imported,
		Waiting: p.waiting,
	}
}

// ReplayTimersLast implements stream.Context.ReplayTimersLast.
func (p *Task) ReplayTimersLast() { p.timersLast = p.timersLast || !p.opened }

// open is called when the processor has opened its timers and its state.
func (p *Task) open() (err error) {
	p.opened = true
	p.timersLast = !p.Clocked && (p.timersLast || p.x.Rules().TimersFollowValues())
	p.active = len(p.timers)+len(p.lifetimes)+len(p.expiries) > 0
	p.plain = !p.Clocked && !p.CloseIdle && len(p.lifetimes) == 0
	if !p.active || p.x.Rules().ProcessGoesByWatermarks() {
		return nil
	}
	own := p.own.State().Within("process")
	if p.kept, err = state.Open[string, int64](own, "time"); err != nil {
		return err
	}
	times := operator.Greatest(p.x, "process.time", p.kept)
	times.Done = func() {
		if _, ended := p.kept.Get("ended"); ended {
			p.kept.Put("ended", endedEarlier)
		}
	}
	p.x.Exports(times.After(p.begin))
	if p.Clocked {
		return nil
	}
	p.Far = p.Trust.Slack + p.Trust.Ahead
	p.unknown = slices.ContainsFunc(p.lanes, func(l lane) bool { return l.Timed && l.When == nil })
	if len(p.lifetimes) == 0 {
		return nil
	}
	if p.unknown && p.x.Rules().RefusesRisks() {
		return bolt.Permanent(expiry.ErrUnknownTimes)
	}
	return p.openHolds(own)
}

// load reads the state. It is called at the first call, for a task is restored after it is prepared.
func (p *Task) load() {
	p.loaded = true
	p.caller.Restored()
	if p.kept != nil {
		if now, ok := p.kept.Get("now"); ok {
			p.Now = now
		}
		for _, l := range p.lifetimes {
			if now := l.Load(p.Tick, p.Trust.Bound()); now != timeline.Min {
				p.Now, p.Mark = now, now
				p.save()
			}
		}
		p.Mark = p.Now
		if mark, ok := p.kept.Get("mark"); ok {
			p.Mark = mark
		}
		p.reach, _ = p.kept.Get("reach")
		_, p.ended = p.kept.Get("ended")
	}
	for _, t := range p.timers {
		t.find()
	}
}

// begin begins a call at the step's time.
func (p *Task) begin() {
	if !p.loaded {
		p.load()
	}
	p.Call = expiry.Call{At: p.Now, Kind: expiry.AtStep}
}

// take gives a value to the processor, or has it wait.
func (p *Task) take(l *lane, v operator.Ref) error {
	if p.begin(); p.ended && (l.Timed || p.Clocked) {
		p.revive(true)
	}
	switch {
	case p.kept == nil:
	case p.Clocked:
		p.Call.Kind = expiry.AtClock
	case l.Timed && (len(p.lifetimes) > 0 || p.CloseIdle):
		p.Call = expiry.Call{At: p.Mark, Kind: expiry.AtUnknown}
		if l.When == nil {
			break
		}
		at, ok := timeline.Nanos(l.When(v))
		if !ok {
			break
		}
		if p.waits && at >= p.Mark && !p.ended {
			l.hold.Put(p.origin.Channel, at, v)
			return nil
		}
		p.Call = expiry.Call{At: at, Kind: expiry.AtValue}
	}
	err := p.call(l, v)
	if p.ended && err == nil {
		p.FireLeft()
	}
	return err
}

// Besides makes a call that has no value: a tick, or the end.
func (p *Task) Besides(call func() error) {
	if p.x.Failed() {
		return
	}
	p.begin()
	p.Outlet.Open()
	err := call()
	p.Outlet.Shut()
	if err != nil {
		p.x.Fail(p.x.Named(err))
	}
}

// EventTime implements stream.Context.EventTime.
func (p *Task) EventTime() eventtime.Moment {
	switch kind := p.Call.Kind; {
	case kind == expiry.AtTimer || kind == expiry.AtHeld && p.Call.At > p.Now:
		return eventtime.Moment(p.Call.At)
	case p.Clocked && (kind == expiry.AtClock || p.Call.At != timeline.Min):
		return eventtime.Moment(p.CallAt())
	case p.Clocked:
		return eventtime.Moment(p.x.Now())
	case p.kept == nil && p.InTime:
		return p.x.EventTime()
	case p.kept == nil:
		return eventtime.None
	case p.ended:
		return eventtime.End
	case p.Now == timeline.Min:
		return eventtime.None
	}
	return eventtime.Moment(p.Now)
}

// save stores the step's time, if it has one.
func (p *Task) save() {
	if p.Now == timeline.Min {
		return
	}
	p.kept.Put("now", p.Now)
	if p.Mark != p.Now {
		p.kept.Put("mark", p.Mark)
	} else if p.kept.Len() > 1 {
		p.kept.Delete("mark")
	}
}
