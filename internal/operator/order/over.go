package order

import (
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/rules"
)

// An OverSpec describes a step that gives each value the aggregate of its key's values in a range
// of time that ends with it.
type OverSpec struct {
	Input
	Range       int64          // in nanoseconds; both ends belong to it
	Acc, Slices *operator.Type // an accumulator, and SliceOf that
	Add, Merge  func(acc, from operator.Ref)
	Under       func(rules.Rules) // makes these two what they are under some rules

	Emit func(v, acc operator.Ref) // may use the accumulator up
	Late func(v operator.Ref)      // nil by processing time
}

// Over makes the step.
func Over(x operator.Host, spec OverSpec) *operator.Part {
	spec.Sequential = false // a value waits for the others of its time, even if they come by one channel
	o := &over{Order: New(x, spec.Input), spec: spec, key: spec.Key.Keyer(), ranges: newRanges(x, spec)}
	part := &operator.Part{Ports: []operator.Push{{At: o.take}}, Prepare: o.prepare, Advance: o.advance, End: o.End}
	part.Late, part.Waiting = o.LateSoFar, o.Waiting
	part.Imported = func() { o.advance(timeline.Min) } // the clock may be another task's, which was further
	return part
}

// An over is that step in one task.
type over struct {
	Order
	spec   OverSpec
	key    *operator.Keyer
	ranges *ranges
	peers  []timeline.Item // the held values of one time
}

func (o *over) prepare(ctx bolt.Context) error {
	o.spec.Under(o.x.Rules())
	if err := errors.Join(o.ranges.open(ctx), o.Open(ctx)); err != nil {
		return err
	}
	keys, slices := o.ranges.tables()
	o.x.Exports(keys.After(o.restore), slices)
	return nil
}

// restore comes before each use of the state: a restored task has it only after Prepare.
func (o *over) restore() {
	if o.Restored() {
		o.ranges.load()
	}
}

func (o *over) take(v operator.Ref) {
	o.restore()
	at, ok := o.TimeOf(v)
	switch {
	case !ok || o.x.Failed():
	case o.Clocked:
		o.ranges.add(o.key.Text(v), at, v)
		o.emit(v)
	case at < o.Now:
		o.CountLate()
		o.spec.Late(v)
	default:
		o.Wait(at, v)
	}
}

func (o *over) advance(now int64) {
	o.restore()
	o.Rise(now)
	for !o.x.Failed() {
		at, ok := o.Held.Next()
		if !ok || !o.Reached(at) {
			break
		}
		o.release(at)
	}
	if o.Now != timeline.End { // a later program may go on with live input
		o.ranges.expire(o.Now)
	}
}

// release emits the values of the earliest time. As in SQL each is in the ranges of the others, so
// all are added first. A failure in between fails the task, so none is added twice.
func (o *over) release(at int64) {
	held := o.Held
	o.peers = o.peers[:0]
	held.due.Each(at, at, func(it timeline.Item) bool {
		o.peers = append(o.peers, it)
		return true
	})
	for _, it := range o.peers {
		// A copy, since the address of an entry ends with the next use of the state.
		held.typ.Set(held.out, held.values.Find(held.text(it)))
		o.ranges.add(o.key.Text(held.out), at, held.out)
	}
	for range o.peers {
		if o.x.Failed() {
			return
		}
		_, v := held.Take()
		o.emit(v)
	}
}

func (o *over) emit(v operator.Ref) { o.spec.Emit(v, o.ranges.total(o.key.Text(v))) }
