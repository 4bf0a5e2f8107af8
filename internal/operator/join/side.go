// Package join executes Join (interval.go) and Enrich (enrich.go). Both keep the values of two sides
// in keyed state, and drop them by an agenda as event time goes on.
package join

import (
	"math"
	"reflect"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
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

// A joining is what the two sides of a join in one task have in common. The values are in the task's keyed state. Beside it, and found
// anew after a restore, is what finds them: for each key and side a run of marks in the order of time, and for each side an agenda.
type joining struct {
	x operator.Host
	operator.Clock
	runs map[string]*run // by key
	idle []*run          // to use again

	ready    bool   // a restored task has found its runs again
	restore  func() // finds them
	imported bool   // an import has made them
}

// A run is the marks of a key's values on both sides.
type run struct {
	key   string
	used  bool // a key has it
	marks [2]marks
	first [2][1]mark // room for the first one of each side: most keys have no more
}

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
	newest  uint64                   // the last value's id
	found   held[T]                  // the value that was looked up last
	index   index[T]
	agenda[*run]
}

// newSide makes a side whose agenda has days of a length.
func newSide[T any](j *joining, number int, in Input[T], length int64) *side[T] {
	key := in.Key.Keyer()
	s := &side[T]{joining: j, Input: in, number: number, name: []string{"left", "right"}[number], detach: operator.TypeOf[T]().Detach(),
		text: func(v *T) []byte { return key.Text(operator.RefTo(v)) }}
	if s.length = length; in.Keyless != nil {
		s.keyless = func() bool { return in.Keyless(key.Key) }
	}
	return s
}

// open opens the state of the join and of its sides.
func (j *joining) open(ctx bolt.Context, sides ...func(bolt.Context) error) (err error) {
	j.runs, j.Now = make(map[string]*run), math.MinInt64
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
	if j.Clock.Read(); !j.imported {
		j.restore()
	}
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
	s.found, _ = s.values.Get(m.Value &^ met)
	return &s.found
}

// put keeps a value, and returns its mark.
func (s *side[T]) put(at int64, v *T, paired bool) mark {
	s.newest++
	h := s.values.Entry(s.newest)
	if h.Value, h.Met = *v, paired; s.detach != nil {
		s.detach(operator.RefTo(&h.Value))
	}
	return markOf(at, s.newest, paired)
}

func markOf(at int64, id uint64, paired bool) mark {
	if paired {
		id |= met
	}
	return mark{At: at, Value: id}
}

// run returns the run of a key, and begins it if need be.
func (j *joining) run(key []byte) *run {
	if r := j.runs[string(key)]; r != nil {
		return r
	}
	return j.add(key)
}

// add begins the run of a key that has none.
func (j *joining) add(key []byte) *run {
	var r *run
	if n := len(j.idle); n > 0 {
		r, j.idle = j.idle[n-1], j.idle[:n-1]
	} else {
		r = new(run)
		r.marks[0].Use(r.first[0][:])
		r.marks[1].Use(r.first[1][:])
	}
	r.key, r.used = string(key), true
	j.runs[r.key] = r
	return r
}

// maxIdle bounds what is kept for use again: days of an agenda, and runs beyond as many as are in use.
const maxIdle = 4096

// end ends a run if it has no marks. An agenda may list it even then, and when it serves another key: it has nothing to do there.
func (j *joining) end(r *run) {
	if !r.marks[0].Empty() || !r.marks[1].Empty() || !r.used {
		return
	}
	delete(j.runs, r.key)
	r.key, r.used = "", false
	if len(j.idle) < maxIdle+len(j.runs) {
		j.idle = append(j.idle, r)
	}
}

// A held value is one that waits for partners. Formats 1 and 2 stored it as a tuple of Value and Met, so these keep their
// names and their order.
type held[T any] struct {
	_     codec.Sent
	Value T
	Met   bool // it has had a partner
}

// A mark is a value's place in time. Its value is the id in the side's state, with the flag met.
type mark = timeline.Point[uint64]

// met is the flag of a mark whose value has had a partner.
const met = 1 << 63

// marks are a tree in which several may have one time. These are in the order of their arrival, and are dropped
// from the front.
type marks = timeline.Tree[uint64]
