package stream

import (
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/state"
)

// Timers are timers of event time of a Process, one for each key. They are part of the task's snapshots: a timer fires once, and at the same
// place among the values, whatever fails.
type Timers[K any] struct {
	set *timerSet
	key K
}

// OpenTimers opens timers by a name that is unique within the step. It is called in Open of a processor:
//
//	func (o *Orders) Open(c *stream.Context) (err error) {
//		o.unpaid, err = stream.OpenTimers(c, "unpaid", o.remind)
//		return err
//	}
//	func (o *Orders) remind(c *stream.Context, number int64, at time.Time, out func(Reminder)) error { … }
//
// Fire is called when event time has reached a timer's time; the timer is gone then, and may be set again. Out must be
// that of the Process. All timers of the step fire in the order of their times, under whatever names. Those of one time
// fire in the order in which their names were opened, and under one name in the order in which they were set.
//
// At least one input of the step must have event time (AssignTime); the others do not hold timers back. When the inputs
// with event time have ended, all timers fire, and timers that these set do not. A timer that another input sets after
// that fires at once. A step without event time is refused, unless its task goes on from a snapshot, as in a job of
// release 0.1: its timers fire when the input ends.
//
// Timers go by processing time if the step does (ByProcessingTime): they fire at the next tick, and Context.Now is the time to set them from.
func OpenTimers[K, Out any](c *Context, name string, fire func(c *Context, key K, at time.Time, out func(Out)) error) (*Timers[K], error) {
	next, ok := c.out.(func(Out))
	if !ok {
		return nil, bolt.Permanent(fmt.Errorf("timers %q emit %v, and the step does not: give their function the type that the Process emits", name, reflect.TypeFor[Out]()))
	}
	set, err := openTimerSet(c, name, reflect.TypeFor[K]())
	if err != nil {
		return nil, err
	}
	t := &Timers[K]{set: set}
	set.key = unsafe.Pointer(&t.key)
	set.fire = func(at time.Time) error { return fire(c, t.key, at, next) }
	return t, nil
}

// Set sets the timer of a key, in place of the one that it has. If its time has passed, it fires as soon as event time comes further.
func (t *Timers[K]) Set(key K, at time.Time) {
	t.key = key
	t.set.put(at)
}

// Delete deletes the timer of a key, and reports whether it had one.
func (t *Timers[K]) Delete(key K) bool {
	t.key = key
	return t.set.times.Delete(viewOf(t.set.text()))
}

// Get returns the time of a key's timer, and whether it has one.
func (t *Timers[K]) Get(key K) (at time.Time, ok bool) {
	t.key = key
	ns, ok := t.set.times.Peek(t.set.text())
	if !ok {
		return time.Time{}, false
	}
	return time.Unix(0, ns).UTC(), true
}

// A timerSet is the timers of one name, to code that is not compiled for the type of their keys.
type timerSet struct {
	p     *processing
	keys  *codec.KeyForm
	views bool           // a decoded key refers to its text
	key   unsafe.Pointer // the key of the running method
	fire  func(at time.Time) error
	times *state.Map[string, int64]
	due   calendar // by the numbers of times; entries of timers that were set anew or deleted are passed over
	buf   []byte
}

func openTimerSet(c *Context, name string, key reflect.Type) (*timerSet, error) {
	// Watermarks also pass through windows of processing time, but then each input must bring them.
	without := func(p port) bool {
		return sourceWithout(p, (*node).emitsEventTime, func(*node) bool { return false }, map[*node]bool{}) != ""
	}
	if !c.run.inTime && slices.ContainsFunc(c.node.ports, without) && !c.mayBeOfEarlierRelease() {
		return nil, c.refuse("timers", name, fmt.Errorf("%w, or use OnEnd for what is due at the end of the input", c.untimed("timers fire")))
	}
	if c.run.opened {
		return nil, c.refuse("timers", name, errOpenedLate)
	}
	keys, err := openKeys(name, key)
	if err != nil {
		return nil, c.refuse("timers", name, err)
	}
	t := &timerSet{p: c.run, keys: keys, views: holdsViews(key)}
	if t.times, err = state.Open[string, int64](c, name); err != nil {
		return nil, c.refuse("timers", name, err)
	}
	c.run.timers = append(c.run.timers, t)
	return t, nil
}

// mayBeOfEarlierRelease reports whether the job may have begun when timers needed no event time. It must be able to finish, and
// giving it event time would change its plan. The upgrade leaves a snapshot of each task.
func (c *Context) mayBeOfEarlierRelease() bool {
	task, ok := c.x.task.(interface{ Restored() bool })
	return ok && task.Restored() || c.x.rules.ProcessGoesByWatermarks()
}

// text encodes the key. The result is valid until the next call.
func (t *timerSet) text() []byte {
	t.buf = t.keys.Append(t.buf[:0], t.key)
	return t.buf
}

// put sets the timer of the key.
func (t *timerSet) put(at time.Time) {
	p := t.p
	ns, ok := unixNano(at)
	if !ok {
		p.x.setErr(bolt.Permanent(errTimer(at)))
		return
	}
	text := t.text()
	if was, ok := t.times.Peek(text); ok {
		if was == ns {
			return
		}
		t.times.Delete(viewOf(text))
	}
	number := t.times.NextNumber()
	*t.times.At(text) = ns
	if p.once && p.call.kind == atTimer {
		return
	}
	if p.node.closeIdle && p.kept != nil {
		p.noteTimer(ns)
	}
	t.due.add(due{ns, number})
	if len(t.due) > 2*t.times.Len()+64 && !p.once && !p.ended { // most are of timers that were set anew
		t.index()
	}
}

// index makes the calendar anew. Timers that are left when event time has ended never fire.
func (t *timerSet) index() {
	if t.due = t.due[:0]; t.p.ended {
		return
	}
	for number, _, at := t.times.From(0); at != nil; number, _, at = t.times.From(number + 1) {
		t.due.add(due{*at, number})
	}
}

// next returns the time of the first entry of the calendar, and whether there is one.
func (t *timerSet) next() (at int64, ok bool) {
	if len(t.due) == 0 {
		return 0, false
	}
	return t.due[0].at, true
}

// pop removes the first entry of the calendar, and returns the key of its timer; false if that is gone.
func (t *timerSet) pop() (text string, ok bool) {
	text, at := t.times.ByNumber(t.due[0].number)
	t.due.remove()
	return text, at != nil
}

// ring deletes the timer of a key, and calls the processor.
func (t *timerSet) ring(text string, at int64) error {
	own := append(t.buf[:0], text...)
	if t.buf = own; t.views { // the processor may keep the key
		t.buf = nil
	}
	if err := t.keys.Decode(own, t.key); err != nil {
		return bolt.Permanent(err)
	}
	t.times.Delete(text)
	return t.fire(time.Unix(0, at).UTC())
}

// last returns the time of the last timer that is at most reach after limit; minTime if there is none.
func (t *timerSet) last(limit, reach int64) int64 {
	last := minTime
	for _, at := range t.times.All() {
		if at-reach <= limit {
			last = max(last, at)
		}
	}
	return last
}

// errTimer is the error of a timer that is set to no proper event time.
func errTimer(at time.Time) error {
	return fmt.Errorf("a timer is set to %s, which is not between the years 1750 and 2200: set it from the time of the value, "+
		"as Context.EventTime is the zero time before the first watermark", at.Format(time.RFC3339Nano))
}
