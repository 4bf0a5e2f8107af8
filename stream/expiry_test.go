package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A plainExpiry is a state whose keys expire, in a plain program.
type plainExpiry struct {
	after   time.Duration
	now     time.Time // zero: there is no event time yet
	written map[string]time.Time
	counts  map[string]int64
}

func newPlainExpiry(after time.Duration) *plainExpiry {
	return &plainExpiry{after: after, written: map[string]time.Time{}, counts: map[string]int64{}}
}

func (p *plainExpiry) add(key string) int64 {
	p.written[key] = p.now
	p.counts[key]++
	return p.counts[key]
}

func (p *plainExpiry) delete(key string) {
	delete(p.written, key)
	delete(p.counts, key)
}

// advance calls expired for each key that expires.
func (p *plainExpiry) advance(now time.Time, expired func(key string, n int64)) {
	if !now.After(p.now) && !p.now.IsZero() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(p.written)) {
		if p.written[key].IsZero() {
			p.written[key] = now
		}
		if !p.written[key].Add(p.after).After(now) {
			expired(key, p.counts[key])
			p.delete(key)
		}
	}
	p.now = now
}

// take does as a tally.
func (p *plainExpiry) take(a Act, told *[]string) {
	switch {
	case a.N%13 == 0:
		p.delete(a.Key)
	case a.N%3 == 0:
		*told = append(*told, fmt.Sprint(a.Key, " has ", p.counts[a.Key], " of ", len(p.counts)))
	default:
		p.add(a.Key)
	}
}

// A tally counts the values of a key as long as they come.
type tally struct{ counts *stream.State[string, int64] }

func (s *tally) Open(c *stream.Context) (err error) {
	s.counts, err = stream.OpenExpiringState[string, int64](c, "counts", 3*time.Second)
	return err
}

// take counts most values. Some delete their key, and some only read it.
func (s *tally) take(_ *stream.Context, a Act, out func(string)) error {
	switch {
	case a.N%13 == 0:
		s.counts.Delete(a.Key)
	case a.N%3 == 0:
		n, _ := s.counts.Get(a.Key)
		out(fmt.Sprint(a.Key, " has ", n, " of ", s.counts.Len()))
	default:
		*s.counts.At(a.Key)++
	}
	return nil
}

// ExpireAfter counts each value once, the late ones too, and has the same results whatever is killed. Package results
// compares it with a plain program.
func TestExpiry(t *testing.T) {
	seeds := nightly.Seeds[uint64](13, 40)
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 8))
		all, late := acts(r, 80), time.Duration(r.IntN(3))*700*time.Millisecond
		var sums []string // of the first run, which has no kills
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			for _, kills := range []int{0, 1 + r.IntN(4)} {
				h := streamtest.New(t, streamtest.WithStrategy(s))
				for range kills {
					h.KillAt(r.IntN(250), []string{"acts", "count"}[r.IntN(2)])
				}
				in := streamtest.In[Act](h, "acts")
				byKey := stream.KeyBy(stream.AssignTime(in.Stream(), "clock", actTime, late), func(a Act) string { return a.Key })
				counts := streamtest.Out(h, "counts", byKey.ExpireAfter(3*time.Second).Count("count"))
				in.Send(all...)
				h.Finish()
				var got []string
				total := 0
				for _, e := range counts.Values() {
					got, total = append(got, fmt.Sprint(e.Key, e.Value)), total+int(e.Value)
				}
				if total != len(all) || len(got) < 6 {
					t.Errorf("%d of %d values are counted, in %d results", total, len(all), len(got))
				}
				if sums == nil {
					sums = slices.Clone(got)
				}
				compare(t, "counts", got, sums)
				if t.Failed() {
					t.Fatalf("seed %d, late %v, %v, %d kills", seed, late, s, kills)
				}
			}
		}
	}
}

// Two keys are gone before the fourth is read. Only the first was ever read.
func stateExpires(t *testing.T) {
	want := []string{"a has 2 of 2", "c has 1 of 2"}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Act](h, "acts")
		byKey := stream.KeyBy(stream.AssignTime(in.Stream(), "clock", actTime, 0), func(a Act) string { return a.Key })
		told := streamtest.Out(h, "told", stream.Process("tally", func() *tally { return new(tally) }, stream.OnKeyed(byKey, (*tally).take)))
		for _, a := range []struct {
			key  string
			n    int64
			time float64
		}{{"a", 1, 0}, {"a", 1, 1}, {"b", 1, 1}, {"a", 3, 2}, {"d", 1, 5}, {"c", 1, 6}, {"c", 3, 7}} {
			in.Send(Act{Key: a.key, N: a.n, At: second(a.time)})
		}
		h.Finish()
		if !slices.Equal(told.Values(), want) {
			t.Errorf("%q, want %q", told.Values(), want)
		}
	})
}

// A state that cannot expire is refused when the processor opens it.
func TestExpiryRefused(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[Act](h, "acts")
	byKey := stream.KeyBy(in.Stream(), func(a Act) string { return a.Key })
	streamtest.Out(h, "told", stream.Process("tally", func() *tally { return new(tally) }, stream.OnKeyed(byKey, (*tally).take)))
	if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "call AssignTime between it and step acts") {
		t.Error(err)
	}
}
