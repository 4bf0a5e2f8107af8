// Package join executes Join (interval.go) and Enrich (enrich.go). Both keep the values of two sides
// in keyed state, and drop them by an agenda as event time goes on.
package join

import (
	"math"
	"reflect"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// An Input describes one side of a join in one task.
type Input[T any] struct {
	Key     *operator.Keying
	Keyless func(key operator.Ref) bool // nil: each value has a key
	Time    func(T) time.Time
	Late    func(*T)
	Outer   bool // values without a partner are emitted
}

// Storable returns why a join cannot keep values of type T; nil if it can.
func Storable[T any]() error {
	_, err := codec.WholeFor(reflect.TypeFor[held[T]]())
	return err
}

// A joining is what the two sides of a join in one task have in common. The values are in the task's keyed state. The step's
// index finds them: for each key and side a run of marks in the order of time, and for each side an agenda.
type joining struct {
	x operator.Host
	operator.Clock
	runs *timeline.Index

	ready   bool   // a restored task has its runs
	restore func() // sees to that
}

// A run is the marks of a key's values on both sides.
type run = [2]timeline.Set

// A side is one side of a join: the values of type T that are kept.
type side[T any] struct {
	*joining
	Input[T]
	number  int // 0 is the left one
	name    string
	text    func(*T) []byte    // encodes the key
	keyless func() bool        // reports whether the value that text was given last has no key; nil: all have one
	detach  func(operator.Ref) // nil if values hold no views
	values  *state.Map[uint64, held[T]]
	closed  *state.Map[uint64, bool] // the values that CloseIdle has emitted without a partner; nil if it emits none
	found   held[T]                  // the value that was looked up last
	index   index[T]
	agenda
}

// newSide makes a side whose agenda has days of a length.
func newSide[T any](j *joining, number int, in Input[T], length int64) *side[T] {
	key := in.Key.Keyer()
	s := &side[T]{joining: j, Input: in, number: number, name: []string{"left", "right"}[number], detach: operator.TypeOf[T]().Detach(),
		text: func(v *T) []byte { return key.Text(operator.RefTo(v)) }}
	if s.agenda = (agenda{length, j.runs.Queue(s.name)}); in.Keyless != nil {
		s.keyless = func() bool { return in.Keyless(key.Key) }
	}
	return s
}

// open opens the state of the join and of its sides.
func (j *joining) open(ctx bolt.Context, sides ...func(bolt.Context) error) (err error) {
	j.Now = math.MinInt64
	if err = j.Clock.Open(ctx); err != nil {
		return err
	}
	j.x.Exports(j.x.Greatest("clock", j.Kept))
	for _, open := range sides {
		if err := open(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *side[T]) prepare(ctx bolt.Context) (err error) {
	if s.values, err = state.Open[uint64, held[T]](ctx, s.name); err == nil {
		(*keyed.Map)(s.values).Serial()
		s.x.Exports(s.table())
	}
	return err
}

// begin comes before the first use of the state: a restored task has it only after Prepare.
func (j *joining) begin() {
	if j.ready {
		return
	}
	j.ready = true
	j.Clock.Read()
	j.restore()
}

// sample is how many values of a side a restored task looks up in its index.
const sample = 8

// loaded reports whether the index has the side's values. A deploy may have changed the functions that
// tell their keys and times, so it looks for some that are spread over the map.
func (s *side[T]) loaded() bool {
	if !s.due.Load() {
		return false
	}
	number, id, h := s.values.From(0)
	for stride := (s.values.NextNumber()-number)/sample + 1; h != nil; number, id, h = s.values.From(number + stride) {
		marks := s.due.Set()
		if !s.index.runless {
			marks = s.runs.Of(s.text(&h.Value))[s.number]
		}
		if !s.runs.Has(marks, s.markOf(id, h)) {
			return false
		}
	}
	return true
}

// progress takes note of the progress of event time. After CloseIdle the join may be further than its inputs.
func (j *joining) progress(now int64) {
	j.begin()
	j.Clock.Set(max(j.Now, now))
}

// reject counts a late value and passes it on.
func (s *side[T]) reject(v *T) {
	s.CountLate()
	s.Late(v)
}

// when returns a value's time. One that has none which can be compared fails the call.
func (s *side[T]) when(v *T) (at int64, ok bool) {
	t := s.Time(*v)
	if at, ok = timeline.Nanos(t); !ok {
		s.x.FailValue(errEventTime{t}, operator.TypeOf[T](), operator.RefTo(v))
	}
	return at, ok
}

// An errEventTime occurs when a value's time is out of range.
type errEventTime struct{ at time.Time }

func (e errEventTime) Error() string {
	return "its event time is " + e.at.Format(time.RFC3339Nano) + ", and not between the years 1750 and 2200: correct it, or leave such values out before (Filter)"
}

// get looks a value up. The result is valid until the next call.
func (s *side[T]) get(m mark) *held[T] {
	s.found, _ = s.values.Get(m.Number)
	return &s.found
}

// put keeps a value, and returns its mark.
func (s *side[T]) put(at int64, v *T, paired bool) mark {
	id := s.nextID()
	h := s.values.Entry(id)
	if h.Value, h.Met = *v, paired; s.detach != nil {
		s.detach(operator.RefTo(&h.Value))
	}
	return mark{At: at, Number: id}
}

// nextID returns the id of the next value. Invariant: no id is above the map's next number.
func (s *side[T]) nextID() uint64 { return s.values.NextNumber() + 1 }

func (s *side[T]) markOf(id uint64, h *held[T]) mark {
	return mark{At: s.Time(h.Value).UnixNano(), Number: id}
}

// A held value is one that waits for partners. Formats 1 and 2 stored it as a tuple of Value and Met, so these keep their
// names and their order.
type held[T any] struct {
	_     codec.Sent
	Value T
	Met   bool // it has had a partner
}

// A mark is a value's place in time. Its number is the id in the side's state, so marks of one time
// are in the order of their arrival.
type mark = timeline.Item
