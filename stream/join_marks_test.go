package stream

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
	"time"
)

// Marks do what a sorted slice does, also where many have one time.
func TestMarksAgainstASlice(t *testing.T) {
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 0))
		span := []int64{3, 500, 1 << 40}[seed%3]
		var got marks
		var want []mark
		upTo := func(at int64) int { return sort.Search(len(want), func(i int) bool { return want[i].at > at }) }
		for id := range uint64(8000) {
			m := mark{r.Int64N(span), id}
			i := upTo(m.at)
			if before := got.upTo(m.at); (before != nil) != (i > 0) || i > 0 && *before != want[i-1] {
				t.Fatalf("seed %d: %v is the last one up to %v", seed, before, m)
			}
			if after := got.after(m.at); (after != nil) != (i < len(want)) || i < len(want) && *after != want[i] {
				t.Fatalf("seed %d: %v is the first one after %v", seed, after, m)
			}
			got.put(m.at, id)
			if want = slices.Insert(want, i, m); r.IntN(3000) == 0 {
				n := min(len(want), r.IntN(2*len(want)))
				want = want[n:]
				dropMarks(&got, func(*mark) bool { n--; return n >= 0 })
			}
			if last := m.at + r.Int64N(span); id%100 == 0 {
				var between []mark
				eachMark(&got, m.at, last, func(m *mark) bool { between = append(between, *m); return true })
				if want := want[upTo(m.at-1):upTo(last)]; !slices.Equal(between, want) {
					t.Fatalf("seed %d: %d marks from %d to %d, want %d", seed, len(between), m.at, last, len(want))
				}
			}
		}
	}
}

// BenchmarkJoinRows measures a join that holds so many rows at once, a tenth of a second apart, and then drops them.
func BenchmarkJoinRows(b *testing.B) {
	for _, c := range []struct {
		name string
		join func(*joinTask, Keyed[int64, Trade], Keyed[int64, Trade]) tradeStream
	}{{"interval", joinTrades(Between(0, 0))}, {"enrich", enrichTrades}} {
		for _, keys := range []int64{1, 1 << 62} {
			for _, order := range []string{"ascending", "two-sources", "shuffled"} {
				for _, rows := range []int{10_000, 100_000} {
					b.Run(fmt.Sprintf("%s/one-key=%t/%s/rows=%d", c.name, keys == 1, order, rows), func(b *testing.B) {
						holdRows(b, c.join, keys, arrivals(order, rows))
					})
				}
			}
		}
	}
}

func arrivals(order string, n int) []int {
	all := rand.New(rand.NewPCG(1, 1)).Perm(n)
	for i := range all {
		switch order {
		case "ascending":
			all[i] = i
		case "two-sources":
			all[i] = i/2 + i%2*n/2
		}
	}
	return all
}

func holdRows(b *testing.B, join func(*joinTask, Keyed[int64, Trade], Keyed[int64, Trade]) tradeStream, keys int64, order []int) {
	v := new(Trade)
	for b.Loop() {
		task := newJoinTask(b, join)
		for _, i := range order {
			*v = Trade{ID: int64(i) % keys, At: time.Unix(1e9, int64(i)*watermarkEvery)}
			task.left(v)
			task.right(v)
		}
		for i := range order {
			task.advance(time.Unix(1e9, int64(i+1)*watermarkEvery))
		}
		if task.err != nil || task.pairs != len(order) {
			b.Fatalf("%d pairs of %d, error %v", task.pairs, len(order), task.err)
		}
	}
}
