// Package order holds values until event time has reached them (docs/design/time.md), and executes the steps that
// do little else: Sort, Deduplicate, and Over, which aggregates the range of time before each value.
package order

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// An Input describes the one port of a step that orders its values. The step is the first of its operator.
type Input struct {
	Type       *operator.Type
	Key        *operator.Keying               // nil if the values do not come by key
	Times      []func(operator.Ref) time.Time // for each input of the operator; nil if that of one is unknown
	Clocked    bool                           // the step goes by processing time
	Releases   bool                           // values wait no longer than until the sources are idle
	Sequential bool                           // the values come in the same order in every run
}

// An Order puts the values of one task of a step into the order of event time.
//
// Values of the same time are ordered by their channels, and then by arrival. So the order does not depend on how far
// one channel is read ahead of another.
type Order struct {
	Input
	operator.Clock
	Held   *Hold
	x      operator.Host
	origin *operator.Origin
	ready  bool // the clock of a restored task is read
}

// New returns the order of one task.
func New(x operator.Host, in Input) Order {
	return Order{Input: in, Clock: operator.Clock{Now: timeline.Min}, x: x, origin: x.Origin()}
}

// Open opens the state, and declares it for export.
func (o *Order) Open(ctx state.Opener) (err error) {
	if err := o.Clock.Open(ctx); err != nil {
		return err
	}
	if o.Held, err = OpenHold(o.x, ctx, "held", o.Type); err == nil {
		o.x.Exports(operator.Greatest(o.x, "clock", o.Kept), o.Held.Table(o.x, "held", o.Key))
	}
	return err
}

// Restored reads the clock, and reports whether this is the first call since the task has begun.
func (o *Order) Restored() bool {
	if o.ready {
		return false
	}
	o.ready = true
	o.Clock.Read()
	return true
}

// TimeOf returns the time of the value that has just come. It fails the call for an invalid time. Processing time is
// read for each value: the time of the last tick may be long ago, and a key would then be forgotten too early.
func (o *Order) TimeOf(v operator.Ref) (at int64, ok bool) {
	if o.Clocked {
		o.Rise(o.x.Now())
		return o.Now, true
	}
	t := o.Times[o.origin.Input](v)
	if at, ok = timeline.Nanos(t); !ok {
		o.x.FailValue(timeline.Invalid(t), o.Type, v)
	}
	return at, ok
}

// Rise moves the clock, but never back.
func (o *Order) Rise(now int64) {
	if now == timeline.End {
		o.Ending(o.Held.Last(timeline.Max))
	}
	if now > o.Now {
		o.Set(now)
	}
}

// Reached reports whether only a late value could still come before one of that time. At the very time of the
// watermark another channel may bring one.
func (o *Order) Reached(at int64) bool {
	return at < o.Now || at == o.Now && (o.Sequential || o.Clocked)
}

// Wait holds the value that has just come.
func (o *Order) Wait(at int64, v operator.Ref) { o.Held.Put(o.origin.Channel, at, v) }

// Waiting reports whether a value is held.
func (o *Order) Waiting() bool { return o.Held != nil && o.Held.Len() > 0 }

// Release passes the held values that event time has reached to a function, in order.
func (o *Order) Release(to func(at int64, v operator.Ref)) {
	for at, ok := o.Held.Next(); ok && o.Reached(at) && !o.x.Failed(); at, ok = o.Held.Next() {
		_, v := o.Held.Take()
		to(at, v)
	}
}

// End returns the event time that releases all values up to the time limit; timeline.Min if there are none.
func (o *Order) End(limit int64) int64 {
	last := o.Held.Last(limit)
	if last == timeline.Min || o.Sequential {
		return last
	}
	return last + 1
}
