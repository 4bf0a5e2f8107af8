package timeline

import (
	"math/rand/v2"
	"slices"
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
		var line Tree
		var times []int64
		values := map[int64]uint64{}
		check := func() {
			at := r.Int64N(4*n+20) - 10
			i, _ := slices.BinarySearch(times, at+1)
			if p, ok := line.UpTo(at); ok != (i > 0) || ok && p != (Item{At: times[i-1], Value: values[times[i-1]]}) {
				t.Fatalf("%s, seed %d: up to %d: %v", order, seed, at, p)
			}
			var got, want []uint64
			for ; i < len(times) && times[i] <= at+150; i++ {
				want = append(want, values[times[i]])
			}
			line.Each(at+1, at+150, func(it Item) bool { got = append(got, it.Value); return true })
			if !slices.Equal(got, want) {
				t.Fatalf("%s, seed %d: from %d on: %v, want %v", order, seed, at+1, got, want)
			}
			if first, _ := line.First(); line.Empty() != (len(times) == 0) || len(times) > 0 && first.At != times[0] {
				t.Fatalf("%s, seed %d: its least time is wrong", order, seed)
			}
		}
		for i := range n {
			at := next(i)
			if place, there := slices.BinarySearch(times, at); !there {
				times, values[at] = slices.Insert(times, place, at), uint64(i)
				line.Put(Item{At: at, Value: uint64(i)})
			}
			check()
		}
		if depth, widest := shapeOf(&line.x, line.Set); depth != 3 || widest > maxWidth {
			t.Errorf("%s: %d levels, and a node of %d", order, depth, widest) // these bound what put and delete move
		}
		for len(times) > 0 {
			i := r.IntN(len(times)) * r.IntN(2)
			line.Delete(Item{At: times[i]})
			times = slices.Delete(times, i, i+1)
			check()
		}
	}
}

func shapeOf(x *Index, s Set) (depth, widest int) {
	for i := 0; s.Height > 0 && i < len(s.Items); i++ {
		d, w := shapeOf(x, x.read(s.Items[i].Value))
		depth, widest = max(depth, d), max(widest, w)
	}
	return depth + 1, max(widest, len(s.Items))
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
