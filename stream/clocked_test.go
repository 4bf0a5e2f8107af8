package stream_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// arrivals returns values with the times at which they are to come: over a minute or two, the first at once, and many at full seconds, when windows end.
func arrivals(r *rand.Rand, n int) []Act {
	at := time.Date(2026, 1, 1, 11, 59, 50, 0, time.UTC)
	all := make([]Act, n)
	for i := range all {
		all[i] = Act{Key: string(rune('a' + r.IntN(3))), N: int64(i), At: at}
		at = at.Add([]time.Duration{0, time.Second, 2500 * time.Millisecond, time.Duration(r.IntN(12_000)) * time.Millisecond}[r.IntN(4)])
	}
	return all
}

// arrive has the values come at their times, and the clock go on for a while.
func arrive(h *streamtest.Harness, in *streamtest.Input[Act], all []Act) {
	now := all[0].At
	for _, a := range all {
		h.Advance(a.At.Sub(now))
		in.Send(a)
		now = a.At
	}
	h.Advance(25 * time.Second)
}

// glanced returns the values with the times that a task knows which looks at its clock on an interval: the first value has it read.
func glanced(all []Act, every time.Duration) []Act {
	all = slices.Clone(all)
	for i, a := range all {
		if at := a.At.Truncate(every); at.After(all[0].At) {
			all[i].At = at
		} else {
			all[i].At = all[0].At
		}
	}
	return all
}

// Windows of processing time hold what comes in their time, as in a plain program, whatever is killed.
func TestClockedWindows(t *testing.T) {
	const never = 24 * time.Hour // a value is late
	for _, d := range []division{
		{"Tumbling(10s)", stream.Tumbling(10 * time.Second), hopping(10*time.Second, 10*time.Second)},
		{"Hopping(25s,10s)", stream.Hopping(25*time.Second, 10*time.Second), hopping(25*time.Second, 10*time.Second)},
		{"Sessions(20s)", stream.Sessions(20 * time.Second), func(all []Act, _ time.Duration) ([]wanted, []Act) {
			return sessions(20*time.Second)(glanced(all, 200*time.Millisecond), never)
		}},
	} {
		for seed := range uint64(2) {
			r := rand.New(rand.NewPCG(seed, 9))
			all := arrivals(r, 25)
			results, _ := d.plain(all, never)
			var want []string
			for _, w := range results {
				want = append(want, w.result)
			}
			for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
				steps := 0
				for _, kills := range []int{0, 5} {
					h := streamtest.New(t, streamtest.WithStrategy(s), streamtest.WithTime(all[0].At))
					for range kills {
						h.KillAt(r.IntN(steps), []string{"acts", "windows"}[r.IntN(2)])
					}
					in := streamtest.In[Act](h, "acts")
					byKey := stream.KeyBy(in.Stream().ByProcessingTime(), func(a Act) string { return a.Key })
					out := streamtest.Out(h, "out", stream.AggregateWindow(stream.Window(byKey, d.windows), "windows", texts))
					arrive(h, in, all)
					steps = h.Steps()
					var got []string // all windows are over, though the input has not ended
					for _, r := range out.Values() {
						got = append(got, result(r.Key, r.Start, r.End, r.Value).result)
					}
					compare(t, "results", got, want)
					if t.Failed() {
						t.Fatalf("%s, seed %d, %v, %d kills", d.name, seed, s, kills)
					}
				}
			}
		}
	}
}

// The keys of a state disappear when they have not been written for a time of the clock, as in a plain program, whatever is killed.
func TestClockedExpiry(t *testing.T) {
	const after, every = 30 * time.Second, 300 * time.Millisecond
	for seed := range uint64(2) {
		r := rand.New(rand.NewPCG(seed, 10))
		all := arrivals(r, 40)
		for i := range all {
			all[i].Key = string(rune('a' + i%12))
		}
		var sums, tallies []string
		sum := func(key string, n int64) { sums = append(sums, fmt.Sprint(key, n)) }
		counted, told := newPlainExpiry(after), newPlainExpiry(3*time.Second)
		now := all[0].At
		pass := func(until time.Time) { // the clock goes on; a task looks at it now and then
			for ; !now.After(until); now = now.Add(100 * time.Millisecond) {
				if now.After(all[0].At) && now.Truncate(every).Equal(now) {
					counted.advance(now, sum)
				}
			}
		}
		for _, a := range all {
			pass(a.At)
			counted.advance(a.At, sum) // the clock is read for each value
			counted.add(a.Key)
			told.advance(a.At, func(string, int64) {})
			told.take(a, &tallies)
		}
		pass(all[len(all)-1].At.Add(25 * time.Second))
		if len(sums) < 5 {
			t.Errorf("%d keys expired: this tests little", len(sums))
		}
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			h := streamtest.New(t, streamtest.WithStrategy(s), streamtest.WithTime(all[0].At))
			for range 8 {
				h.KillAt(r.IntN(12_000), []string{"acts", "count", "tally"}[r.IntN(3)])
			}
			in := streamtest.In[Act](h, "acts")
			byKey := stream.KeyBy(in.Stream().ByProcessingTime(), func(a Act) string { return a.Key })
			counts := streamtest.Out(h, "counts", byKey.ExpireAfter(after).Count("count"))
			out := streamtest.Out(h, "told", stream.Process("tally", func() *tally { return new(tally) }, stream.OnKeyed(byKey, (*tally).take)))
			arrive(h, in, all)
			var got []string
			for _, e := range counts.Values() {
				got = append(got, fmt.Sprint(e.Key, e.Value))
			}
			compare(t, "counts", got, sums)
			if !slices.Equal(out.Values(), tallies) {
				t.Errorf("told %q\nwant %q", out.Values(), tallies)
			}
			if t.Failed() {
				t.Fatalf("seed %d, %v", seed, s)
			}
		}
	}
}

// An alarm rings a while after the last value of a key.
type alarm struct{ timers *stream.Timers[string] }

func (a *alarm) Open(c *stream.Context) (err error) {
	a.timers, err = stream.OpenTimers(c, "silent", func(c *stream.Context, key string, at time.Time, out func(string)) error {
		out(key + at.Format(" 05 ") + c.Now().Format("05"))
		return nil
	})
	return err
}

func (a *alarm) take(c *stream.Context, v Act, _ func(string)) error {
	a.timers.Set(v.Key, c.Now().Add(4500*time.Millisecond))
	return nil
}

// Timers of processing time fire at the tick behind their time, once, whatever is killed.
func TestClockedTimers(t *testing.T) {
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Act](h, "acts")
		byKey := stream.KeyBy(in.Stream().ByProcessingTime(), func(a Act) string { return a.Key })
		out := streamtest.Out(h, "out", stream.Process("alarm", func() *alarm { return new(alarm) }, stream.OnKeyed(byKey, (*alarm).take)))
		in.Send(Act{Key: "a"}, Act{Key: "b"})
		h.Advance(2 * time.Second)
		in.Send(Act{Key: "a"})
		h.Advance(10 * time.Second)
		if got, want := out.Values(), []string{"b 04 05", "a 06 07"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}, streamtest.WithTime(start))
}

// What processing time cannot do is refused, with the remedy.
func TestClockedRefused(t *testing.T) {
	type windowed = stream.Windowed[string, Act]
	window := func(w stream.Windows, change func(windowed) windowed) func(stream.Keyed[string, Act]) {
		return func(k stream.Keyed[string, Act]) { change(stream.Window(k, w)).Count("count") }
	}
	minute := stream.Tumbling(time.Minute)
	for want, declare := range map[string]func(stream.Keyed[string, Act]){
		"": window(minute, func(w windowed) windowed { return w }),
		"AllTime is one window that ends with the input":               window(stream.AllTime(), windowed.DropLate),
		"closed when they end, also without a value":                   window(minute, windowed.CloseIdle),
		"by processing time no value is late":                          window(minute, func(w windowed) windowed { return w.Lateness(time.Second) }),
		"leave out Combine or ByProcessingTime":                        window(minute, windowed.Combine),
		"its windows begin and end every 500µs":                        window(stream.Hopping(10*time.Millisecond, 1500*time.Microsecond), windowed.DropLate),
		`step "count": ByProcessingTime: it has no windows, no timers`: func(k stream.Keyed[string, Act]) { k.Count("count") },
	} {
		topology := stream.New("refused")
		declare(stream.KeyBy(stream.From(topology, "acts", stream.Slice[Act]()).ByProcessingTime(), func(a Act) string { return a.Key }))
		_, err := topology.Builder().Build()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}
