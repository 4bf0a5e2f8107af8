// Package join executes Join (interval.go) and Enrich (enrich.go). Both keep the values of two sides
// in keyed state, and drop them by an agenda as event time goes on. They know values by their
// addresses: only InputOf and Storable are compiled for each type (docs/design/code.md).
package join

import (
	"fmt"
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// An Input describes one side of a join in one task.
type Input struct {
	Key     *operator.Keying
	Keyless func(key operator.Ref) bool // nil: each value has a key
	Time    func(operator.Ref) time.Time
	Late    func(operator.Ref)
	Outer   bool // values without a partner are emitted

	typ, held *operator.Type // T and held[T]
}

// InputOf completes an input whose values are of type T.
func InputOf[T any](in Input) Input {
	in.typ, in.held = operator.TypeOf[T](), operator.TypeOf[held[T]]()
	return in
}

// An Emitter emits a pair, of which a missing value is nil.
type Emitter func(a, b operator.Ref, at int64)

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
	runs  *timeline.Index
	panes *panes // if not nil, they have all values, and the index is empty
	find  func() // puts all values into one of the two

	// checked has no items. Its setting is the deploy whose functions the index is known to agree with.
	checked    *timeline.Queue
	redeployed bool // that was another one when the task was restored

	ready   bool   // a restored task has its runs
	restore func() // sees to that
}

// A run is the marks of a key's values on both sides.
type run = [2]timeline.Set

// A side is one side of a join: the values that are kept.
type side struct {
	*joining
	Input
	number int // 0 is the left one
	name   string
	keyer  *operator.Keyer
	detach func(operator.Ref)       // nil if values hold no views
	values *keyed.Map               // held values, by their ids
	metAt  uintptr                  // where these have Met
	closed *state.Map[uint64, bool] // the values that CloseIdle has emitted without a partner; nil if it emits none
	found  operator.Ref             // the held value that was looked up last
	index  index
	agenda
}

// newSide makes a side whose agenda has days of a length.
func newSide(j *joining, number int, in Input, length int64) *side {
	name := []string{"left", "right"}[number]
	return &side{joining: j, Input: in, number: number, name: name, keyer: in.Key.Keyer(), detach: in.typ.Detach(),
		metAt: in.held.Field(2).Offset, found: in.held.Make(), agenda: agenda{length, j.runs.Queue(name)}}
}

// open opens the state of the join and of its sides.
func (j *joining) open(ctx bolt.Context, sides ...func(bolt.Context) error) (err error) {
	j.Now = math.MinInt64
	if err = j.Clock.Open(ctx); err != nil {
		return err
	}
	j.x.Exports(operator.Greatest(j.x, "clock", j.Kept))
	j.checked = j.runs.Queue("checked")
	j.checked.Setting = int64(j.x.Deploy())
	for _, open := range sides {
		if err := open(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *side) prepare(ctx bolt.Context) (err error) {
	if s.values, err = (*keyed.Store)(ctx.State()).Open(s.name, reflect.TypeFor[uint64](), s.held.Type); err == nil {
		s.values.Serial()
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
	j.redeployed = !j.checked.Load()
	j.restore()
}

// sample is how many values of a side a task looks up in its index when it is restored within one deploy.
const sample = 8

// loaded reports whether the index has the side's values. A deploy may have changed the functions that tell their keys
// and times, so it then looks for all. Else it looks for some that are spread over the map.
func (s *side) loaded() bool {
	if !s.due.Load() {
		return false
	}
	if s.redeployed {
		for id, h := range s.all {
			if !s.inIndex(id, h) {
				return false
			}
		}
		return true
	}
	r := s.values.From(0)
	stride := (s.values.NextNumber()-r.Number)/sample + 1
	for ; r.Value != nil; r = s.values.From(r.Number + stride) {
		if !s.inIndex(r.ID, operator.Ref(r.Value)) {
			return false
		}
	}
	return true
}

// inIndex reports whether the index has a held value under the key and the time that it has now.
func (s *side) inIndex(id uint64, h operator.Ref) bool {
	marks := s.due.Set()
	if !s.index.runless {
		marks = s.runs.Of(s.keyer.Text(h))[s.number]
	}
	return s.runs.Has(marks, s.markOf(id, h))
}

// progress takes note of the progress of event time. After CloseIdle the join may be further than its inputs.
func (j *joining) progress(now int64) {
	j.begin()
	if now == timeline.End {
		j.Ending(j.x.Newest())
	}
	j.Clock.Set(max(j.Now, now))
}

// reject counts a late value and passes it on.
func (s *side) reject(v operator.Ref) {
	s.CountLate()
	s.Late(v)
}

// arrive begins the call for a value, and returns its time; false if the call has failed. A value
// that has no time which can be compared fails it.
func (s *side) arrive(v operator.Ref) (at int64, ok bool) {
	if s.x.Failed() {
		return 0, false
	}
	t := s.Time(v)
	if at, ok = timeline.Nanos(t); !ok {
		s.x.FailValue(fmt.Errorf("its event time is %s, and not between the years 1750 and 2200: "+
			"correct it, or leave such values out before (Filter)", t.Format(time.RFC3339Nano)), s.typ, v)
		return 0, false
	}
	s.begin()
	return at, true
}

// get looks a value up. The result is valid until the next call.
func (s *side) get(m mark) operator.Ref {
	h := operator.Ref(s.values.Get(s.values.Probe(unsafe.Pointer(&m.Number))))
	if h == nil {
		h = s.held.Make()
	}
	s.held.Set(s.found, h)
	return s.found
}

// entry returns a held value for changing, and makes one if there is none.
func (s *side) entry(id uint64) operator.Ref {
	return operator.Ref(s.values.Entry(s.values.Probe(unsafe.Pointer(&id))))
}

func (s *side) delete(id uint64) { s.values.Delete(s.values.Probe(unsafe.Pointer(&id))) }

// met returns the field Met of a held value.
func (s *side) met(h operator.Ref) *bool { return operator.As[bool](operator.Field(h, s.metAt)) }

// all yields the held values with their ids, for reading until the next call on their map.
func (s *side) all(yield func(uint64, operator.Ref) bool) {
	var id uint64
	for w := s.values.Walk(); ; {
		if h := w.Next(unsafe.Pointer(&id)); h == nil || !yield(id, operator.Ref(h)) {
			return
		}
	}
}

// put keeps a value, and returns its mark.
func (s *side) put(at int64, v operator.Ref, paired bool) mark {
	id := s.nextID()
	h := operator.Ref(s.values.Entry(s.values.Probe(unsafe.Pointer(&id)))) // entry, without its call
	s.typ.Set(h, v)
	if *s.met(h) = paired; s.detach != nil {
		s.detach(h)
	}
	return mark{At: at, Number: id}
}

// nextID returns the id of the next value. Invariant: no id is above the map's next number.
func (s *side) nextID() uint64 { return s.values.NextNumber() + 1 }

func (s *side) markOf(id uint64, h operator.Ref) mark {
	return mark{At: s.Time(h).UnixNano(), Number: id}
}

// A held value is one that waits for partners. Formats 1 and 2 stored it as a tuple of Value and Met, so these keep their
// names and their order. Its address is that of Value.
type held[T any] struct {
	_     codec.Sent
	Value T
	Met   bool // it has had a partner
}

// A mark is a value's place in time. Its number is the id in the side's state, so marks of one time
// are in the order of their arrival.
type mark = timeline.Item
