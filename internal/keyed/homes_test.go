package keyed

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// trackedCounts returns a store, and a function that counts the i-th of 1,024 words for its tuple.
func trackedCounts(under rules.Rules, tracked bool, suffix string) (*Store, func(i int)) {
	s, c := NewStore(under), new(Caller)
	if tracked {
		s.CalledBy(c)
	}
	m := must.Get(s.Open("counts", reflect.TypeFor[string](), reflect.TypeFor[int64]()))
	s.Restored()
	var keys [1024][]byte
	count := func(i int) {
		key := keys[i%len(keys)]
		c.ForKey(key[:len(key)-len(suffix)])
		*(*int64)(m.At(key))++
	}
	for i := range keys {
		keys[i] = fmt.Append(nil, "word", i, suffix)
		count(i)
	}
	return s, count
}

func TestCostOfHomes(t *testing.T) {
	for suffix, records := range map[string]int{"": 0, "/a": 1024} {
		s, count := trackedCounts(rules.Latest, true, suffix)
		h := s.opened("counts").homes
		if allocs := testing.AllocsPerRun(100, func() { count(7) }); allocs > 0 || h.records.Len() != records || s.Len() != 1024 {
			t.Errorf("%q: %v allocations, %d records and %d entries", suffix, allocs, h.records.Len(), s.Len())
		}
	}
}

// Entries that were stored without homes, as up to format 6, are Unknown.
func TestEntriesWithoutHomes(t *testing.T) {
	was, _ := trackedCounts(rules.Sixth, false, "/a")
	was.Begin(true)
	must.Get(was.Step(1 << 20))
	s := NewStore(rules.Latest)
	s.CalledBy(new(Caller))
	m := must.Get(s.Open("counts", reflect.TypeFor[string](), reflect.TypeFor[int64]()))
	if must.Do(t, s.Apply(was.Take())); !m.homes.Uses().Has(HasUnknown) || m.homes.Of(m, m.From(1023)).Claim != Unknown {
		t.Errorf("it is used as %b", m.homes.Uses())
	}
}

func BenchmarkHomes(b *testing.B) {
	for i, name := range []string{"untracked", "own", "subkey"} {
		b.Run(name, func(b *testing.B) {
			_, count := trackedCounts(rules.Latest, i > 0, []string{"", "", "/a"}[i])
			for n := 0; b.Loop(); n++ {
				count(n)
			}
		})
	}
}
