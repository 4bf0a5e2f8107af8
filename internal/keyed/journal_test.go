package keyed

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// userMap returns a map of numbers in the store of a bolt's task.
func userMap() (*Store, *Map, func(key int) probe) {
	s := NewStore(rules.Latest)
	s.OfTask(true)
	m := must.Get(s.Open("numbers", reflect.TypeFor[int](), reflect.TypeFor[int]()))
	return s, m, func(key int) probe { return m.Probe(unsafe.Pointer(&key)) }
}

// A pointer stays valid for a whole call, however the map grows and shrinks.
func TestPointersOutliveOtherChanges(t *testing.T) {
	s, m, key := userMap()
	first := (*int)(m.Entry(key(0)))
	for i := 1; i < 3*pageSize; i++ {
		m.Entry(key(i))
	}
	for i := 1; i < 3*pageSize; i++ {
		m.Delete(key(i))
	}
	*first = 7
	before := m.size()
	s.Tidy()
	if got := *(*int)(m.Get(key(0))); got != 7 || m.size() > before*3/4 {
		t.Errorf("the value is %d, and %d of %d bytes are left", got, m.size(), before)
	}
}

// An undo takes back whole pages, and a watch hears of each deletion that is undone.
func TestUndoOfManyEntries(t *testing.T) {
	s, m, key := userMap()
	for i := range 10 {
		*(*int)(m.Entry(key(i))) = i
	}
	gone := 0
	w := m.Watch(func(Row) { gone++ })
	w.Back = func() { gone-- }
	w.Begin()
	w.Round(func(Row, bool) bool { return true })
	for range 2 {
		s.Journal().Begin()
		for i := range 3 * pageSize {
			m.Delete(key(i))
			m.Entry(key(i))
		}
		s.Journal().Undo()
	}
	*(*int)(m.Entry(key(10))) = 10
	for i := range uint64(11) {
		if r := m.From(i); r.Number != i || r.ID != i || *(*int)(r.Value) != int(i) {
			t.Fatalf("entry %d is %+v", i, r)
		}
	}
	if m.Len() != 11 || gone != 0 || w.Pending() != 11 {
		t.Errorf("%d entries, %d gone, %d pending", m.Len(), gone, w.Pending())
	}
}

func TestJournalAllocatesNothing(t *testing.T) {
	s, m, key := userMap()
	j, q := s.Journal(), key(1)
	allocs := testing.AllocsPerRun(100, func() {
		j.Begin()
		*(*int)(m.Entry(q))++
		j.Commit()
	})
	if allocs > 0 {
		t.Errorf("%v allocations", allocs)
	}
}
