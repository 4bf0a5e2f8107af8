package results

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func orderTexts(values []orderValue) (texts []string) {
	for _, v := range values {
		texts = append(texts, v.String())
	}
	return texts
}

// orderOut ends events in a sink, each as its key and its time after noon.
func orderOut(h *streamtest.Harness, name string, s stream.Stream[event]) *streamtest.Output[string] {
	return streamtest.Out(h, name, stream.Map(s, name+"-text", func(e event) string { return fmt.Sprint(e.Key, " ", e.At.Sub(noon)) }))
}

func TestSortIsSequential(t *testing.T) {
	eachOrderRun(t, []string{"in0", "sort", "each"}, func(r *orderRun, h *streamtest.Harness, all stream.Stream[orderValue]) func() {
		total := streamtest.Out(h, "total", stream.Sort(all, "sort").DropLate())
		keyed := streamtest.Out(h, "keyed", stream.KeyBy(all, orderValue.key).Sort("each").Parallel(2).DropLate())
		return func() {
			orderEqual(t, total.Values(), orderTexts(r.sorted)...)
			byKey := func(all []orderValue) []orderValue {
				return slices.SortedStableFunc(slices.Values(all), func(a, b orderValue) int { return strings.Compare(a.Key, b.Key) })
			}
			orderEqual(t, byKey(keyed.Values()), orderTexts(byKey(r.sorted))...)
		}
	})
}

// Late values have their stream, and those that were sorted are not late for a window.
func TestSortHasLateValues(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := orderSource(h, "in", 10*time.Second)
		sorted := stream.Sort(timed, "sort")
		out, late := orderOut(h, "sorted", sorted), orderOut(h, "late", stream.Late[event](sorted))
		windows := counts(h, stream.Window(stream.KeyBy(sorted, event.key), stream.Tumbling(time.Minute)).DropLate().Count("count"))
		in.Send(at("a", 5*time.Second), at("b", orderYear2106), at("a", 3*time.Second), at("a", 0), at("a", 80*time.Second), at("a", 69*time.Second), at("a", 70*time.Second))
		h.Finish()
		orderEqual(t, out.Values(), "a 0s", "a 3s", "a 5s", "a 1m10s", "a 1m20s", fmt.Sprint("b ", orderYear2106))
		orderEqual(t, late.Values(), "a 1m9s")
		same(t, windows.Values(), "12:00 a 3", "12:01 a 2", "00:00 b 1")
		if n := h.Late(); n != 1 {
			t.Errorf("%d values are late, want 1", n)
		}
	})
}

// With one source the first to come wins, and with several the earliest. None of them is late behind the step.
func TestDeduplicateIsSequential(t *testing.T) {
	eachOrderRun(t, []string{"in0", "once"}, func(r *orderRun, h *streamtest.Harness, all stream.Stream[orderValue]) func() {
		once := stream.KeyBy(all, orderValue.key).Deduplicate("once", r.d).DropLate().Parallel(2)
		out := streamtest.Out(h, "out", once)
		streamtest.Out(h, "behind", stream.Sort(once.TimeBy(func(v orderValue) time.Time { return v.At }), "sort").DropLate())
		return func() {
			order, passed := r.sorted, []orderValue{}
			if len(r.sources) == 1 {
				order = r.sources[0]
			}
			for _, v := range order {
				if !slices.ContainsFunc(passed, func(p orderValue) bool { return p.Key == v.Key && p.At.Sub(v.At).Abs() < r.d }) {
					passed = append(passed, v)
				}
			}
			same(t, out.Values(), orderTexts(passed)...)
			if n := h.Late(); n != 0 {
				t.Errorf("%d values are late", n)
			}
		}
	})
}

func TestDeduplicateOfOneSourceEmitsAtOnce(t *testing.T) {
	h := streamtest.New(t)
	in, timed := orderSource(h, "in", time.Minute)
	out := orderOut(h, "out", stream.KeyBy(timed, event.key).Deduplicate("once", 10*time.Minute).DropLate())
	var want []string
	for _, c := range []struct {
		at     time.Duration
		passes bool
	}{
		{0, true}, {orderYear2106, true}, {-time.Second, false}, {10*time.Minute - 1, false}, {10 * time.Minute, true},
		{time.Hour, true}, {time.Hour, false},
		{51 * time.Minute, false}, // late, and its twin is remembered
		{10 * time.Minute, false}, // late, and its twin is forgotten
		{orderYear2106, false},
	} {
		in.Send(at("a", c.at))
		restore(h)
		if c.passes {
			want = append(want, fmt.Sprint("a ", c.at))
		}
		orderEqual(t, out.Values(), want...)
	}
}

func TestDeduplicateByProcessingTime(t *testing.T) {
	for kill := range 8 {
		h := streamtest.New(t)
		h.KillAt(kill*11, "once")
		in := streamtest.In[event](h, "in")
		out := orderOut(h, "out", stream.KeyBy(in.Stream().ByProcessingTime(), event.key).Deduplicate("once", 3*time.Millisecond))
		for i := range 4 {
			in.Send(at("a", time.Duration(i)))
			h.Advance(1500 * time.Microsecond)
		}
		h.Finish()
		orderEqual(t, out.Values(), "a 0s", "a 2ns")
	}
}

// When the sources are idle, what waits comes out, but for a value from a wrong clock. Later values are not lost.
func TestCloseIdleReleasesHeldValues(t *testing.T) {
	for sources := 1; sources <= 2; sources++ {
		h := streamtest.New(t)
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream().Parallel(sources).IdleAfter(time.Second), "clock", event.when, time.Minute)
		keys := stream.KeyBy(timed, event.key)
		sorted := orderOut(h, "sorted", stream.Sort(timed, "sort").DropLate().CloseIdle())
		passed := orderOut(h, "passed", keys.Deduplicate("once", time.Minute).DropLate().CloseIdle())
		exact := streamtest.Out(h, "counts", keys.ExpireAfter(10*time.Minute).Count("count").CloseIdle())
		in.Send(at("a", time.Second), at("a", 0), at("a", 2*time.Second), at("a", 3*time.Second), at("z", orderYear2106), at("b", 4*time.Second))
		h.Advance(5 * time.Second)
		restore(h)
		orderEqual(t, sorted.Values(), "a 0s", "a 1s", "a 2s", "a 3s", "b 4s")
		if got := passed.Values(); len(got) != 4-sources || !slices.Contains(got, "b 4s") { // one source lets z pass at once
			t.Errorf("%d sources: %q have passed", sources, got)
		}
		same(t, exact.Values(), "{a 4}", "{b 1}")

		in.Send(at("a", 5*time.Second), at("a", 6*time.Second))
		h.Settle() // no source is idle any more
		in.Send(at("a", 5*time.Minute), at("a", 5*time.Minute))
		h.Finish()
		same(t, exact.Values(), "{a 4}", "{b 1}", "{a 4}", "{z 1}")
		if n := len(passed.Values()); n != 4 || h.Late() != 0 {
			t.Errorf("%d sources: %q have passed, and %d values are late", sources, passed.Values(), h.Late())
		}
	}
}

func TestOrderRefusals(t *testing.T) {
	type events = stream.Stream[event]
	key := func(s events) stream.Keyed[string, event] { return stream.KeyBy(s, event.key) }
	for want, declare := range map[string]func(plain, timed events){
		"too late to be sorted: read them with Late, or call DropLate": func(_, s events) { stream.Sort(s, "step") },
		"Parallel(2): one task sorts all values":                       func(_, s events) { stream.Sort(s, "step").DropLate().Parallel(2) },
		`call AssignTime between it and step "in"`:                     func(s, _ events) { stream.Sort(s, "step").DropLate() },
		"ByProcessingTime: it has no windows":                          func(_, s events) { stream.Sort(s.ByProcessingTime(), "step").DropLate() },
		"DropLate: the step has no stream of late values": func(_, s events) {
			key(s).Count("step").DropLate()
		},
		"or ByProcessingTime on the stream": func(s, _ events) { key(s).Deduplicate("step", time.Hour) },
		"Deduplicate(0s): take 1ms":         func(_, s events) { key(s).Deduplicate("step", 0) },
		"Deduplicate emits values and aggregates none": func(_, s events) {
			key(s).Every(time.Second).Deduplicate("step", time.Hour)
		},
		"Sort emits values and aggregates none": func(_, s events) { key(s).Combine().Sort("step").DropLate() },
		"declare it with TimeBy": func(_, s events) {
			stream.KeyBy(stream.Map(s, "key", event.key), strings.ToLower).Deduplicate("step", time.Hour).DropLate()
		},
	} {
		h := streamtest.New(t)
		in, timed := orderSource(h, "in", 0)
		declare(in.Stream(), timed)
		if err := refusal(h); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

type orderDiscard[T any] struct{}

func (d orderDiscard[T]) New() stream.Writer[T]        { return d }
func (orderDiscard[T]) Write(context.Context, T) error { return nil }

// BenchmarkHeld has n values of two sources wait until the input ends. They come out of order, with n/2 keys.
func BenchmarkHeld(b *testing.B) {
	for _, step := range []string{"Sort", "Deduplicate", "ExpireAfter"} {
		for _, n := range []int64{20_000, 200_000} {
			b.Run(fmt.Sprintf("%s/n=%d", step, n), func(b *testing.B) {
				for b.Loop() {
					top := stream.New("held")
					source := func(name string) stream.Stream[event] {
						in := stream.From(top, name, stream.Generate(n/2, func(i int64) event {
							return at(fmt.Sprint(i), time.Duration(i*7919%(n/2))*100*time.Millisecond)
						}))
						return stream.AssignTime(in, name+"-clock", event.when, 48*time.Hour)
					}
					all := stream.Merge(source("a"), source("b"))
					switch keys := stream.KeyBy(all, event.key); step {
					case "Sort":
						stream.To(stream.Sort(all, "step").DropLate(), "out", orderDiscard[event]{})
					case "Deduplicate":
						stream.To(keys.Deduplicate("step", time.Minute).DropLate(), "out", orderDiscard[event]{})
					default:
						stream.To(keys.ExpireAfter(time.Minute).Count("step"), "out", orderDiscard[stream.Entry[string, int64]]{})
					}
					if _, err := askback.Run(b.Context(), top); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
