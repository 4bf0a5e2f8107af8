package timeline

import (
	"math/rand/v2"
	"slices"
	"sort"
	"testing"
)

// A tree answers as a sorted slice does, while it grows to three levels and shrinks to nothing.
func TestTimeline(t *testing.T) {
	const n, seed = 8000, 1
	r := rand.New(rand.NewPCG(seed, 0))
	for order, next := range map[string]func(i int) int64{
		"in order": func(i int) int64 { return int64(4 * i) },
		"reversed": func(i int) int64 { return int64(4 * (n - i)) },
		"shuffled": func(int) int64 { return r.Int64N(4 * n) },
	} {
		var line Tree[int64]
		var times []int64
		values := map[int64]int64{}
		check := func() {
			at := r.Int64N(4*n+20) - 10
			i, _ := slices.BinarySearch(times, at+1)
			if p := line.UpTo(at); (p != nil) != (i > 0) || p != nil && *p != (Point[int64]{times[i-1], values[times[i-1]]}) {
				t.Fatalf("%s, seed %d: up to %d: %v", order, seed, at, p)
			}
			if p := line.After(at); (p != nil) != (i < len(times)) || p != nil && p.At != times[i] {
				t.Fatalf("%s, seed %d: after %d: %v", order, seed, at, p)
			}
			var want []int64
			for ; i < len(times) && times[i] <= at+150; i++ {
				want = append(want, values[times[i]])
			}
			if got := line.AppendRange(nil, at+1, at+150); !slices.Equal(got, want) {
				t.Fatalf("%s, seed %d: from %d on: %v, want %v", order, seed, at+1, got, want)
			}
			if line.Empty() != (len(times) == 0) || len(times) > 0 && line.Least() != times[0] {
				t.Fatalf("%s, seed %d: its least time is wrong", order, seed)
			}
		}
		for i := range n {
			at := next(i)
			if place, there := slices.BinarySearch(times, at); !there {
				times, values[at] = slices.Insert(times, place, at), int64(i)
				line.Put(at, int64(i))
			}
			check()
		}
		if depth, widest := shapeOf(&line); depth != 3 || widest > maxPoints {
			t.Errorf("%s: %d levels, and a node of %d", order, depth, widest) // these bound what put and delete move
		}
		for len(times) > 0 {
			i := r.IntN(len(times)) * r.IntN(2)
			if at := times[i]; r.IntN(3) == 0 && (i == 0 || times[i-1] < at-1) {
				times[i], values[at-1] = at-1, values[at]
				line.Move(at, at-1)
			} else {
				times = slices.Delete(times, i, i+1)
				line.Delete(at)
			}
			check()
		}
	}
}

func shapeOf(t *Tree[int64]) (depth, widest int) {
	for _, p := range t.parts {
		d, w := shapeOf(p.Value)
		depth, widest = max(depth, d), max(widest, w)
	}
	return depth + 1, max(widest, len(t.parts), len(t.points))
}

// Points do what a sorted slice does, also where many have one time.
func TestMarksAgainstASlice(t *testing.T) {
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, 0))
		span := []int64{3, 500, 1 << 40}[seed%3]
		var got Tree[uint64]
		var want []Point[uint64]
		upTo := func(at int64) int { return sort.Search(len(want), func(i int) bool { return want[i].At > at }) }
		for id := range uint64(8000) {
			m := Point[uint64]{r.Int64N(span), id}
			i := upTo(m.At)
			if before := got.UpTo(m.At); (before != nil) != (i > 0) || i > 0 && *before != want[i-1] {
				t.Fatalf("seed %d: %v is the last one up to %v", seed, before, m)
			}
			if after := got.After(m.At); (after != nil) != (i < len(want)) || i < len(want) && *after != want[i] {
				t.Fatalf("seed %d: %v is the first one after %v", seed, after, m)
			}
			got.Put(m.At, id)
			if want = slices.Insert(want, i, m); r.IntN(3000) == 0 {
				n := min(len(want), r.IntN(2*len(want)))
				want = want[n:]
				got.DropWhile(func(*Point[uint64]) bool { n--; return n >= 0 })
			}
			if last := m.At + r.Int64N(span); id%100 == 0 {
				var between []Point[uint64]
				got.Each(m.At, last, func(m *Point[uint64]) bool { between = append(between, *m); return true })
				if want := want[upTo(m.At-1):upTo(last)]; !slices.Equal(between, want) {
					t.Fatalf("seed %d: %d marks from %d to %d, want %d", seed, len(between), m.At, last, len(want))
				}
			}
		}
	}
}

func TestRanks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var all []int64
	var ranks Ranks
	for i := range 8 * maxBlock {
		if n := len(all); n > 0 && r.IntN(8*maxBlock) < i {
			j := r.IntN(n)
			ranks.Remove(all[j])
			all = slices.Delete(all, j, j+1)
		} else {
			all = append(all, r.Int64N(300))
			ranks.Add(all[n])
		}
		limit, want := r.Int64N(300), 0
		for _, at := range all {
			if at <= limit {
				want++
			}
		}
		if got := ranks.UpTo(limit); got != want {
			t.Fatalf("step %d: %d times up to %d, want %d", i, got, limit, want)
		}
	}
}
