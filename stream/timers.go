package stream

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/process"
)

// Timers are timers of event time of a Process, one for each key. They are part of the task's snapshots: a timer fires once, and at the same
// place among the values, whatever fails.
type Timers[K any] struct {
	set *process.Timers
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
// Fire is called when event time has passed a timer's time, so after all values of that time that are not late. The
// timer is gone then, and may be set again. Out must be that of the Process. All timers of the step fire in the order
// of their times, under whatever names. Those of one time fire in the order in which their names were opened, and under
// one name in the order in which they were set.
//
// Inputs without event time (AssignTime) do not hold timers back. When the inputs
// with event time have ended, all timers fire, and timers that these set do not. A timer that another input sets after
// that fires at once. If no input has event time, the timers fire when the input ends. The step refuses to start if
// that input is known to be endless.
//
// Timers go by processing time if the step does (ByProcessingTime): they fire at the next tick, and Context.Now is the time to set them from.
func OpenTimers[K, Out any](c *Context, name string, fire func(c *Context, key K, at time.Time, out func(Out)) error) (*Timers[K], error) {
	next, ok := c.out.(func(Out))
	if !ok {
		return nil, bolt.Permanent(fmt.Errorf("timers %q emit %v, and the step does not: give their function the type that the Process emits", name, reflect.TypeFor[Out]()))
	}
	t := new(Timers[K])
	err := c.checkTimers()
	if err == nil {
		t.set, err = c.run.OpenTimers(name, reflect.TypeFor[K](), operator.RefTo(&t.key), func(at time.Time) error { return fire(c, t.key, at, next) })
	}
	if err != nil {
		return nil, c.refuse("timers", name, err)
	}
	return t, nil
}

// ReplayTimersLast replaces the call of TimersLast in the Open of a job that release 0.4 has run. That release's log
// does not record the choice, and its replay needs it. The call has no effect once the job has resumed and drained.
func (c *Context) ReplayTimersLast() { c.run.ReplayTimersLast() }

// Set sets the timer of a key, in place of the one that it has. If its time has passed, it fires as soon as event time comes further.
func (t *Timers[K]) Set(key K, at time.Time) {
	t.key = key
	t.set.SetTo(at)
}

// Delete deletes the timer of a key, and reports whether it had one.
func (t *Timers[K]) Delete(key K) bool {
	t.key = key
	return t.set.Times.Delete(operator.View(t.set.Text()))
}

// Get returns the time of a key's timer, and whether it has one.
func (t *Timers[K]) Get(key K) (at time.Time, ok bool) {
	t.key = key
	ns, ok := t.set.Times.Peek(t.set.Text())
	if !ok {
		return time.Time{}, false
	}
	return time.Unix(0, ns).UTC(), true
}

// checkTimers refuses timers that only the end of the input fires, if that never ends.
func (c *Context) checkTimers() error {
	// Watermarks also pass through windows of processing time, but then each input must bring them.
	without := func(p port) bool {
		return sourceWithout(p, (*node).emitsEventTime, func(*node) bool { return false }) != ""
	}
	if c.run.InTime || !slices.ContainsFunc(c.x.node.ports, without) {
		return nil
	}
	if !c.x.Rules().RefusesRisks() || c.x.node.endlessSource() == nil {
		return nil
	}
	return fmt.Errorf("the input never ends, and %w", c.untimed("timers fire"))
}
