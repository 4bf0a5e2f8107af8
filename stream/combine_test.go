package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// skewed returns values of which few make up most, and many more than a task combines.
func skewed(seed uint64, n int) []Word {
	r := rand.New(rand.NewPCG(seed, 0))
	all := make([]Word, n)
	for i := range all {
		key := r.IntN(8)
		if r.IntN(3) == 0 {
			key = r.IntN(1 << 20)
		}
		all[i] = Word{Text: fmt.Sprint("a", key)}
		if r.IntN(10) == 0 {
			all[i].Text = fmt.Sprint("a key that is too long to be combined ", key%4)
		}
	}
	return all
}

// Combined counts are right whenever a task is killed, and the same as those that are not combined.
func TestCombine(t *testing.T) {
	for _, c := range []struct {
		name  string
		every time.Duration
		apart bool
	}{{name: "in the source"}, {name: "in an operator", apart: true}, {name: "with results meanwhile", every: time.Second}} {
		t.Run(c.name, func(t *testing.T) {
			streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
				in := streamtest.In[Word](h, "words")
				words := stream.Map(in.Stream(), "map", same)
				if c.apart {
					words.Isolate()
				}
				keyed := stream.KeyBy(words, func(w Word) string { return w.Text }).Combine()
				if c.every > 0 {
					keyed = keyed.Every(c.every)
				}
				out := streamtest.Out(h, "out", keyed.Count("count").Parallel(2))
				want := make(map[string]int64)
				for i, w := range skewed(1, 60) {
					in.Send(w)
					want[w.Text]++
					if c.every > 0 && i%30 == 29 {
						h.Advance(3 * c.every)
					}
				}
				h.Finish()
				got := make(map[string]int64)
				for _, e := range out.Values() {
					if c.every == 0 && got[e.Key] != 0 {
						t.Errorf("%s comes twice", e.Key)
					}
					got[e.Key] = e.Value
				}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("got %v, want %v", got, want)
				}
			})
		})
	}
}

// Sums are right whichever tasks are killed, and whenever, under both strategies that promise it; and the combined values of a
// source's task reach no other task twice.
func TestCombineUnderKills(t *testing.T) {
	seeds := nightly.Seeds(100, 400)
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			for seed := range uint64(seeds) {
				r := rand.New(rand.NewPCG(seed, 1))
				h := streamtest.New(t, streamtest.WithStrategy(s))
				in := streamtest.In[Word](h, "words")
				sized := stream.FlatMap(in.Stream(), "sized", func(w Word, out func(Sized)) {
					for i := range w.Text {
						out(Sized{w.Text[:i+1], 1})
					}
				})
				keyed := stream.KeyBy(sized, func(w Sized) string { return w.Text }).Combine()
				sums := stream.Reduce(keyed, "sum", func(a, b Sized) Sized { return Sized{a.Text, a.N + b.N} }).Parallel(1 + r.IntN(3))
				out := streamtest.Out(h, "out", sums)
				for range 1 + r.IntN(5) {
					h.KillAt(r.IntN(300), []string{"words", "sum", "out"}[r.IntN(3)])
				}
				want := make(map[string]int)
				for _, w := range skewed(seed, 20+r.IntN(60)) {
					in.Send(w)
					for i := range w.Text {
						want[w.Text[:i+1]]++
					}
				}
				h.Finish()
				got := make(map[string]int)
				for _, e := range out.Values() {
					got[e.Key] += e.Value.N
				}
				if !maps.Equal(got, want) {
					t.Fatalf("seed %d: got %v, want %v", seed, got, want)
				}
			}
		})
	}
}

// A Sized is a text with a number.
type Sized struct {
	Text string
	N    int
}

// What cannot be combined is refused, with the remedy.
func TestCombineRefused(t *testing.T) {
	declare := func(of func(stream.Keyed[string, Word]) stream.Stream[stream.Entry[string, int64]]) *stream.Topology {
		s := stream.New("t")
		stream.To(of(stream.KeyBy(stream.From(s, "in", words), func(w Word) string { return w.Text }).Combine()), "out", discard[stream.Entry[string, int64]]{})
		return s
	}
	aggregate := declare(func(k stream.Keyed[string, Word]) stream.Stream[stream.Entry[string, int64]] {
		return stream.Aggregate(k, "sum", func(*int64, Word) {})
	})
	if _, err := aggregate.Builder().Build(); err == nil || !strings.Contains(err.Error(), "use Count or Reduce") {
		t.Errorf("an Aggregate: %v", err)
	}
	acker := bolt.Strategy{Name: "acker", Reemits: true}
	for _, parallel := range []int{1, 2} { // fused with the source, and not
		count := declare(func(k stream.Keyed[string, Word]) stream.Stream[stream.Entry[string, int64]] { return k.Count("count") })
		if parallel > 1 {
			count = declare(func(k stream.Keyed[string, Word]) stream.Stream[stream.Entry[string, int64]] {
				return k.Every(time.Second).Count("count")
			})
		}
		if _, err := count.Builder().BuildWith(nil, acker); err == nil || !strings.Contains(err.Error(), "leave Combine out") {
			t.Errorf("under acker: %v", err)
		}
	}
}
