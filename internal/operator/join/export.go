package join

import (
	"math"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/rows"
)

// An index is what finds the values of one side, as an import builds it.
type index[T any] struct {
	add     func(m mark, v *T)
	remove  func(m mark, v *T) // the value is deleted already
	done    func()             // may be nil
	runless bool               // the values are in no run
}

// table exports the values, in the order in which they came, each with its serial in place of its id, and with whether it is closed.
func (s *side[T]) table() operator.Table {
	values, keyer := rows.Of(s.values), s.Key.Keyer() // the side's own may hold the key of the running call
	ids := make(map[int64]uint64)                     // of the imported values, by their serials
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
			if r := s.runs[string(key)]; r != nil {
				r.marks[s.number].Each(math.MinInt64+1, math.MaxInt64, func(m *mark) bool {
					yield(values.ByID(m.Value &^ met))
					return true
				})
			}
		}
	}
	t.Import = func(_ []byte, v operator.Ref, notes []int64) {
		h := operator.As[held[T]](v)
		id, again := ids[notes[0]]
		if !again {
			s.newest++
			id, ids[notes[0]] = s.newest, s.newest
		}
		s.admit(id, h, again, notes[1] != 0)
	}
	t.Remove = func(_ []byte, notes []int64) {
		if id, ok := ids[notes[0]]; ok {
			delete(ids, notes[0])
			s.takeBack(id)
		}
	}
	t.Done = func() {
		if ids, s.imported = nil, true; s.index.done != nil {
			s.index.done()
		}
	}
	return t.After(s.begin)
}

// admit imports a value. One that comes again has had a partner since, or is closed.
func (s *side[T]) admit(id uint64, h *held[T], again, closed bool) {
	if closed && s.closed == nil { // the user has given CloseIdle up, and the value must not be emitted alone again
		h.Met, closed = true, false
	}
	s.values.Put(id, *h)
	switch m := markOf(s.Time(h.Value).UnixNano(), id, h.Met); {
	case !again:
		s.index.add(m, &h.Value)
	case h.Met:
		s.run(s.text(&h.Value)).marks[s.number].Each(m.At, m.At, func(other *mark) bool {
			if other.Value == id {
				*other = m
			}
			return *other != m
		})
	}
	if closed {
		s.closed.Put(id, true)
	}
}

// takeBack removes an imported value.
func (s *side[T]) takeBack(id uint64) {
	h := s.get(mark{Value: id})
	if s.values.Delete(id); s.closed != nil {
		s.closed.Delete(id)
	}
	s.index.remove(markOf(s.Time(h.Value).UnixNano(), id, h.Met), &h.Value)
}

// unplace removes a mark from its run. The old task has dropped the values of the key from the front, so it is the first,
// unless the program tells other times now.
func (s *side[T]) unplace(m mark, v *T) {
	r, found := s.run(s.text(v)), false
	var before []mark
	r.marks[s.number].DropWhile(func(first *mark) bool {
		if found {
			return false
		}
		if found = *first == m; !found {
			before = append(before, *first)
		}
		return true
	})
	if len(before) > 0 {
		r.marks[s.number].DropWhile(func(later *mark) bool {
			before = append(before, *later)
			return true
		})
	}
	for _, other := range before {
		r.marks[s.number].Put(other.At, other.Value)
	}
	// The agenda may still list the run. If it served another key, it would be there before its turn.
	s.end(r)
	s.idle = s.idle[:0]
}

// prune drops entries from the end of the first day, and days without entries, while there is nothing to do for them.
// An import calls it as it goes, or all that would be left to the first progress of time.
func (c *agenda[E]) prune(needless func(e E, day int64) bool) {
	for len(c.order) > 0 {
		d := c.days[c.order[0].At]
		n := len(d.entries)
		for n > 0 && needless(d.entries[n-1], d.number) {
			n--
		}
		if d.entries = slices.Delete(d.entries, n, len(d.entries)); n > 0 {
			return
		}
		c.free(c.take())
	}
}

func (i *interval[A, B]) indexed() {
	needless := func(r *run, day int64) bool {
		marks := &r.marks[i.number]
		return marks.Empty() || i.dayOf(mark{At: marks.Least()}) > day
	}
	i.index.add = func(m mark, v *A) { i.place(i.run(i.text(v)), m) }
	i.index.remove = func(m mark, v *A) {
		i.unplace(m, v)
		i.prune(needless)
	}
}

func (t *table[L, R]) indexed() {
	gone := func(m mark, _ int64) bool {
		_, there := t.left.values.Get(m.Value)
		return !there
	}
	days := make(map[int64]bool) // that values were removed from
	t.left.index = index[L]{runless: true,
		add: func(m mark, _ *L) { t.waiting.enter(t.waiting.of(m.At), m) },
		remove: func(m mark, _ *L) {
			days[t.waiting.of(m.At)] = true
			t.waiting.prune(gone)
		},
		done: func() {
			for number := range days {
				if d := t.waiting.days[number]; d != nil {
					d.entries = slices.DeleteFunc(d.entries, func(m mark) bool { return gone(m, number) })
				}
			}
			days = nil
		},
	}
	needless := t.trimsNothing
	t.right.index.add = func(m mark, v *R) { t.place(t.run(t.right.text(v)), m, v) }
	t.right.index.remove = func(m mark, v *R) {
		t.right.unplace(m, v)
		t.right.prune(needless)
	}
}

// trimsNothing reports whether a run has no version that can be dropped at the end of a day.
func (t *table[L, R]) trimsNothing(r *run, day int64) bool {
	n := 0
	return r.marks[t.right.number].Each(math.MinInt64+1, t.right.last(day), func(m *mark) bool {
		n++
		return n == 1 && !t.deleted(m) && (t.valid == int64(Forever) || t.right.of(m.At+t.valid) > day)
	})
}
