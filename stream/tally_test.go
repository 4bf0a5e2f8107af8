package stream_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// Counts are right under kills when a frame has more keys, or more bytes of them, than a batch; also of keys that are a part of their value.
func TestCountInBatches(t *testing.T) {
	type line struct{ Text []byte }
	seeds := nightly.Seeds(250, 1000)
	for seed := range uint64(seeds) {
		r, h := rand.New(rand.NewPCG(seed, 2)), streamtest.New(t)
		width := []int{1, 12, 60}[r.IntN(3)]
		lines := func(w Word, out func(line)) {
			for i := range 300 {
				out(line{fmt.Appendf(nil, "%d%s%*d", i%7, w.Text, width, i%41)})
			}
		}
		in := streamtest.In[Word](h, "words")
		keyed := stream.KeyBy(stream.FlatMap(in.Stream(), "lines", lines), func(l line) []byte { return l.Text[1:] })
		if r.IntN(2) == 0 {
			keyed = keyed.Combine()
		}
		out := streamtest.Out(h, "out", keyed.Count("count").Parallel(1+r.IntN(2)).Global())
		for range 1 + r.IntN(3) {
			h.KillAt(r.IntN(40), []string{"words", "count"}[r.IntN(2)])
		}
		got, want := make(map[string]int64), make(map[string]int64)
		for _, w := range []Word{{Text: "a"}, {Text: "b"}, {Text: "a"}} {
			in.Send(w)
			lines(w, func(l line) { want[string(l.Text[1:])]++ })
		}
		h.Finish()
		for _, e := range out.Values() {
			got[string(e.Key)] += e.Value
		}
		if !maps.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

// Keys that are encoded into one buffer stay apart in a batch.
func TestCountEncodedKeys(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[Word](h, "words")
	three := stream.FlatMap(in.Stream(), "three", func(_ Word, out func(Word)) {
		for _, text := range []string{"a", "bb", "c"} {
			out(Word{Text: text})
		}
	})
	out := streamtest.Out(h, "out", stream.KeyBy(three, func(w Word) int { return len(w.Text) }).Count("count").Parallel(1).Global())
	in.Send(Word{})
	h.Finish()
	var got []string
	for _, e := range out.Values() {
		got = append(got, fmt.Sprint(e.Key, e.Value))
	}
	compare(t, "counts", got, []string{"1 2", "2 1"})
}

// Counts expire also in an operator without a sink.
func TestCountExpiresAlone(t *testing.T) {
	type hit struct {
		Key string
		At  int64
	}
	h := streamtest.New(t)
	in := streamtest.In[hit](h, "hits")
	timed := stream.AssignTime(in.Stream(), "clock", func(v hit) time.Time { return time.Unix(v.At, 0) }, 0)
	out := streamtest.Out(h, "out", stream.KeyBy(timed, func(v hit) string { return v.Key }).ExpireAfter(time.Second).Count("count").Global())
	in.Send(hit{"a", 10}, hit{"b", 20}, hit{"c", 30}, hit{"a", 40})
	h.Finish()
	var got []string
	for _, e := range out.Values() {
		got = append(got, fmt.Sprint(e.Key, e.Value))
	}
	compare(t, "counts", got, []string{"a1", "b1", "c1", "a1"})
}

// A batch of words is read from its frame at once. Its keys may be the words, or be made in one buffer; and another step may read the words too.
func TestCountWords(t *testing.T) {
	var made []byte
	for name, key := range map[string]func([]byte) []byte{
		"itself": func(w []byte) []byte { return w },
		"front":  func(w []byte) []byte { return w[:min(1, len(w))] },
		"made":   func(w []byte) []byte { made = append(made[:0], bytes.ToUpper(w)...); return made },
	} {
		for _, twice := range []bool{false, true} {
			h := streamtest.New(t)
			in := streamtest.In[Word](h, "lines")
			line := Word{Text: "a bb  a bc " + strings.Repeat("long", 10) + " A"}
			words := stream.FlatMap(in.Stream(), "split", func(l Word, out func([]byte)) {
				for w := range bytes.SplitSeq([]byte(l.Text), []byte(" ")) {
					out(w)
				}
			})
			keyed := stream.KeyBy(words, key)
			counts := keyed.Count("count")
			if twice {
				counts = stream.Merge(counts, keyed.Count("again"))
			}
			out := streamtest.Out(h, "out", counts.Global())
			in.Send(line)
			h.Finish()
			got, want := map[string]int64{}, map[string]int64{}
			for _, e := range out.Values() {
				got[string(e.Key)] += e.Value
			}
			for w := range strings.SplitSeq(line.Text, " ") {
				if want[string(key([]byte(w)))]++; twice {
					want[string(key([]byte(w)))]++
				}
			}
			if !maps.Equal(got, want) {
				t.Errorf("%s, twice %t: got %v, want %v", name, twice, got, want)
			}
		}
	}
}
