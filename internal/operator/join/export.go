package join

import (
	"math"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// An index is what finds the values of one side, as an import builds it.
type index struct {
	add     func(m mark, v operator.Ref)
	remove  func(m mark, v operator.Ref) // the value is deleted already
	runless bool                         // the values are in no run
}

// table exports the values, in the order in which they came, each with its serial in place of its id, and with whether it is closed.
func (s *side) table() operator.Table {
	values, keyer := s.values, s.Key.Keyer()  // the side's own may hold the key of the running call
	ids := s.runs.Queue(s.name + ".imported") // of the imported values, by their serials
	t := operator.Table{Name: s.name, Type: s.held.Type, Notes: 2, Identity: 1, Rows: values}
	t.Split = func(r operator.Row, notes []int64) ([]byte, operator.Ref) {
		if notes[0], notes[1] = s.x.Serial(r), 0; s.closed != nil {
			closed, _ := s.closed.Get(r.ID)
			notes[1] = operator.Flag(closed)
		}
		return keyer.Text(operator.Ref(r.Value)), operator.Ref(r.Value)
	}
	if !s.index.runless {
		t.Find = func(key []byte, yield func(operator.Row)) {
			if s.panes != nil {
				for _, m := range s.panes.of(key, s.number) {
					yield(values.ByID(m.Number))
				}
			}
			s.runs.Each(s.runs.Of(key)[s.number], math.MinInt64, timeline.End, func(m mark) bool {
				yield(values.ByID(m.Number))
				return true
			})
		}
	}
	t.Import = func(_ []byte, h operator.Ref, notes []int64) {
		s.leavePanes()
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
func (s *side) admit(id uint64, h operator.Ref, again, closed bool) {
	if closed && s.closed == nil { // the user has given CloseIdle up, and the value must not be emitted alone again
		*s.met(h), closed = true, false
	}
	if s.held.Set(s.entry(id), h); !again {
		s.index.add(s.markOf(id, h), h)
	}
	if closed {
		s.closed.Put(id, true)
	}
}

// takeBack removes an imported value.
func (s *side) takeBack(id uint64) {
	h := s.get(mark{Number: id})
	if s.delete(id); s.closed != nil {
		s.closed.Delete(id)
	}
	s.index.remove(s.markOf(id, h), h)
}

// unplace removes a mark from its run.
func (s *side) unplace(m mark, v operator.Ref) {
	key := s.keyer.Text(v)
	r := s.runs.Edit(key)
	s.runs.Delete(&r[s.number], m)
	s.runs.Release(operator.View(key), r)
}

// indexed has an import list a run for each of its values, since any of them may be removed again.
func (i *interval) indexed() {
	i.index.add = func(m mark, v operator.Ref) {
		key := i.keyer.Text(v)
		i.runs.Put(&i.runs.Edit(key)[i.number], m)
		i.enter(key, m, i.dayOf(m))
	}
	i.index.remove = func(m mark, v operator.Ref) {
		i.unplace(m, v)
		i.due.Delete(timeline.Item{At: i.dayOf(m), Number: m.Number})
	}
}

func (t *table) indexed() {
	t.left.index = index{runless: true,
		add:    func(m mark, _ operator.Ref) { t.waiting.Put(m) },
		remove: func(m mark, _ operator.Ref) { t.waiting.Delete(m) },
	}
	t.right.index.add = func(m mark, v operator.Ref) { t.place(t.right.keyer.Text(v), m, v) }
	t.right.index.remove = func(m mark, v operator.Ref) {
		t.right.unplace(m, v)
		t.prune()
	}
}

// prune drops the first items of the agenda while there is nothing to do for them. An import calls it as it goes, or
// all that would be left to the first progress of time.
func (t *table) prune() {
	for it, ok := t.right.due.First(); ok; it, ok = t.right.due.First() {
		if _, r := t.runs.Numbered(it.Value); r != nil && !t.trimsNothing(r, it.At) {
			return
		}
		t.right.due.Delete(it)
	}
}

// trimsNothing reports whether a run has no version that can be dropped at the end of a day.
func (t *table) trimsNothing(r *run, day int64) bool {
	n := 0
	return t.runs.Each(r[t.right.number], math.MinInt64, t.right.last(day), func(m mark) bool {
		n++
		return n == 1 && !t.deleted(m) && (t.valid == int64(Forever) || t.right.of(m.At+t.valid) > day)
	})
}
