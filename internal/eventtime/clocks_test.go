package eventtime

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestClocksAgainstAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, clocks := NewClocks(), slices.Repeat([]Clock{NewClock("")}, 5)
		counted, newest := map[*Clock]int64{}, int64(None)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			c := &clocks[rapid.IntRange(0, 4).Draw(t, "clock")]
			switch step := rapid.Int64Range(-1, 3).Draw(t, "step"); {
			case step < 0:
				s.Remove(c)
				delete(counted, c)
			default:
				if s.Add(c); step > 0 {
					s.Current = c
					s.Raise(max(c.Last, 0) + step)
				}
				counted[c], newest = c.Last, max(newest, c.Last)
			}
			if !rapid.Bool().Draw(t, "look") {
				continue
			}
			want := newest
			if len(counted) > 0 {
				want = slices.Min(slices.Collect(maps.Values(counted)))
			}
			at, holds := counted[s.Holder()]
			if s.Least() != want || holds != (len(counted) > 0) || holds && at != want {
				t.Fatalf("least %d, held by %v: want %d", s.Least(), s.Holder(), want)
			}
		}
	})
}

// The partition that is furthest behind has its turn, and then the least watermark is wanted.
func BenchmarkTurnOf20000Clocks(b *testing.B) {
	s, clocks := NewClocks(), make([]Clock, 20_000)
	for i := range clocks {
		clocks[i].Last = int64(i)
		s.Add(&clocks[i])
	}
	for b.Loop() {
		s.Current = s.Holder()
		s.Raise(s.Least() + int64(len(clocks)))
	}
}
