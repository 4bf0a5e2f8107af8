package join

import (
	"math"
	"reflect"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// An index is what finds the values of one side, as an import builds it.
type index[T any] struct {
	add     func(m mark, v *T)
	remove  func(m mark, v *T) // the value is deleted already
	runless bool               // the values are in no run
}

// table exports the values, in the order in which they came, each with its serial in place of its id, and with whether it is closed.
func (s *side[T]) table() operator.Table {
	values, keyer := (*keyed.Map)(s.values), s.Key.Keyer() // the side's own may hold the key of the running call
	ids := s.runs.Queue(s.name + ".imported")              // of the imported values, by their serials
	t := operator.Table{Name: s.name, Type: reflect.TypeFor[held[T]](), Notes: 2, Identity: 1, Rows: values}
	t.Split = func(r operator.Row, notes []int64) ([]byte, operator.Ref) {
		if notes[0], notes[1] = s.x.Serial(r), 0; s.closed != nil {
			closed, _ := s.closed.Get(r.ID)
			notes[1] = operator.Flag(closed)
		}
		return keyer.Text(operator.RefTo(&(*held[T])(r.Value).Value)), operator.Ref(r.Value)
	}
	if !s.index.runless {
		t.Find = func(key []byte, yield func(operator.Row)) {
			s.runs.Each(s.runs.Of(key)[s.number], math.MinInt64, timeline.End, func(m mark) bool {
				yield(values.ByID(m.Number))
				return true
			})
		}
	}
	t.Import = func(_ []byte, v operator.Ref, notes []int64) {
		h := operator.As[held[T]](v)
		id, again := ids.Find(notes[0])
		if !again {
			id = timeline.Item{At: notes[0], Number: s.nextID()}
			ids.Put(id)
		}
		s.admit(id.Number, h, again, notes[1] != 0)
	}
	t.Remove = func(_ []byte, notes []int64) {
		if id, ok := ids.Find(notes[0]); ok {
			ids.Delete(id)
			s.takeBack(id.Number)
		}
	}
	t.Done = ids.Clear
	return t.After(s.begin)
}

// admit imports a value. One that comes again has had a partner since, or is closed.
func (s *side[T]) admit(id uint64, h *held[T], again, closed bool) {
	if closed && s.closed == nil { // the user has given CloseIdle up, and the value must not be emitted alone again
		h.Met, closed = true, false
	}
	if s.values.Put(id, *h); !again {
		s.index.add(s.markOf(id, h), &h.Value)
	}
	if closed {
		s.closed.Put(id, true)
	}
}

// takeBack removes an imported value.
func (s *side[T]) takeBack(id uint64) {
	h := s.get(mark{Number: id})
	if s.values.Delete(id); s.closed != nil {
		s.closed.Delete(id)
	}
	s.index.remove(s.markOf(id, h), &h.Value)
}

// unplace removes a mark from its run.
func (s *side[T]) unplace(m mark, v *T) {
	key := s.text(v)
	r := s.runs.Edit(key)
	s.runs.Delete(&r[s.number], m)
	s.runs.Release(operator.View(key), r)
}

// indexed has an import list a run for each of its values, since any of them may be removed again.
func (i *interval[A, B]) indexed() {
	i.index.add = func(m mark, v *A) {
		key := i.text(v)
		i.runs.Put(&i.runs.Edit(key)[i.number], m)
		i.enter(key, m, i.dayOf(m))
	}
	i.index.remove = func(m mark, v *A) {
		i.unplace(m, v)
		i.due.Delete(timeline.Item{At: i.dayOf(m), Number: m.Number})
	}
}

func (t *table[L, R]) indexed() {
	t.left.index = index[L]{runless: true,
		add:    func(m mark, _ *L) { t.waiting.Put(m) },
		remove: func(m mark, _ *L) { t.waiting.Delete(m) },
	}
	t.right.index.add = func(m mark, v *R) { t.place(t.right.text(v), m, v) }
	t.right.index.remove = func(m mark, v *R) {
		t.right.unplace(m, v)
		t.prune()
	}
}

// prune drops the first items of the agenda while there is nothing to do for them. An import calls it as it goes, or
// all that would be left to the first progress of time.
func (t *table[L, R]) prune() {
	for it, ok := t.right.due.First(); ok; it, ok = t.right.due.First() {
		if _, r := t.runs.Numbered(it.Value); r != nil && !t.trimsNothing(r, it.At) {
			return
		}
		t.right.due.Delete(it)
	}
}

// trimsNothing reports whether a run has no version that can be dropped at the end of a day.
func (t *table[L, R]) trimsNothing(r *run, day int64) bool {
	n := 0
	return t.runs.Each(r[t.right.number], math.MinInt64, t.right.last(day), func(m mark) bool {
		n++
		return n == 1 && !t.deleted(m) && (t.valid == int64(Forever) || t.right.of(m.At+t.valid) > day)
	})
}
