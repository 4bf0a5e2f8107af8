package stream_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// TestEventTime has a subtest for each behaviour that users expect of event time, most with a kill at every point. The tests of windows, joins
// and timers go deeper, each compared with a plain program; TestMaxDrift of package askback measures how far a source is ahead.
func TestEventTime(t *testing.T) {
	for _, c := range []struct {
		behaviour string
		test      func(*testing.T)
	}{
		{"each split of a source has its own clock", splitClocks},
		{"a source that is cut off or held back is not idle", heldBack},
		{"a source without a value does not stop event time", idleSource},
		{"when all sources are idle, event time goes to the newest of their watermarks", allIdle},
		{"on request the last window closes although nothing follows", closeIdle},
		{"the end of the input closes every window", endCloses},
		{"a late value is passed on or counted, never lost", lateCounts},
		{"a value is late by the declared bound, with no grace beyond it", exactBound},
		{"overlapping windows keep a value once", overlapOnce},
		{"a value between two sessions joins them, out of order too", sessionsJoin},
		{"a join forgets by time, and a value without partner comes once", outerOnce},
		{"a timer fires once, can be deleted, and is not due again after a restore", timersFire},
		{"state expires by event time, although nobody reads it", stateExpires},
		{"sources of which one must wait for the other do not deadlock", driftEnds},
		{"the clock of a test is set by hand", clockByHand},
	} {
		t.Run(c.behaviour, c.test)
	}
}

func second(n float64) time.Time { return time.Unix(0, int64(n*1e9)) }

// seconds returns a visit of a page for each of these seconds.
func seconds(page string, of ...float64) (all []Visit) {
	for _, n := range of {
		all = append(all, Visit{page, second(n)})
	}
	return all
}

// upTo returns the seconds before n.
func upTo(n int) (all []float64) {
	for i := range n {
		all = append(all, float64(i))
	}
	return all
}

type (
	counts  = *streamtest.Output[stream.Result[string, int64]]
	visited = stream.Windowed[string, Visit]
)

// tens counts the visits of ten seconds each.
func tens(h *streamtest.Harness, of stream.Stream[Visit], change func(visited) visited) (counts, *streamtest.Output[Visit]) {
	w := stream.Window(stream.KeyBy(of, func(v Visit) string { return v.Page[:1] }), stream.Tumbling(10*time.Second))
	if change != nil {
		w = change(w)
	}
	n := w.Count("count")
	return streamtest.Out(h, "out", n), streamtest.Out(h, "late", stream.Late[Visit](n))
}

// check compares the number of results, and of late values.
func check(t testing.TB, when string, results counts, n int, late *streamtest.Output[Visit], m int) {
	t.Helper()
	if len(results.Values()) != n || len(late.Values()) != m {
		t.Errorf("%s: %d results and %d late values, want %d and %d: %v, late %v", when, len(results.Values()), len(late.Values()), n, m, results.Values(), late.Values())
	}
}

// The visits of one split are an hour older than those of the other. None is late, unless one task reads both as one.
func splitClocks(t *testing.T) {
	run := func(h *streamtest.Harness, tasks int) (late int) {
		in := streamtest.In[Visit](h, "visits")
		results, tooLate := tens(h, stream.AssignTime(in.Stream().Parallel(tasks), "clock", visitTime, 0), nil)
		for _, n := range upTo(15) {
			in.Send(seconds("a", n, n-3600)...)
		}
		h.Finish()
		if plan := h.Plan(); !strings.Contains(plan, "fused: visits, clock") || len(results.Values()) < 2 {
			t.Errorf("the clock is not inside the source, or there are too few results, %v:\n%s", results.Values(), plan)
		}
		return len(tooLate.Values())
	}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		if n := run(h, 2); n > 0 {
			t.Errorf("%d values are late for the clock of the other split", n)
		}
	})
	if run(streamtest.New(t), 1) == 0 {
		t.Error("nothing is late in one split either, so the test shows nothing")
	}
}

// A remote source is cut off until it is up.
type remote struct {
	values []Visit
	up     *bool
}

func (r remote) New() stream.Reader[Visit] { return &remoteReader{remote: r} }

type remoteReader struct {
	remote
	next int
}

func (r *remoteReader) Next(_ context.Context, out func(Visit)) error {
	switch {
	case !*r.up:
		return spout.Away(errors.New("no route to host"))
	case r.next == len(r.values):
		return io.EOF
	}
	r.next++
	out(r.values[r.next-1])
	return nil
}

func (r *remoteReader) Position(dst []byte) []byte { return append(dst, byte(r.next)) }
func (r *remoteReader) Seek(position []byte) error { r.next = int(position[0]); return nil }

// For minutes a source emits nothing, though it is declared to be idle after one: it is cut off, or its reader is down and takes nothing more.
func heldBack(t *testing.T) {
	old := seconds("b"+strings.Repeat("-", 16<<10), upTo(100)...) // more than a source may send ahead
	for i := range old {
		old[i].At = second(float64(i) / 10)
	}
	for name, other := range map[string]func(h *streamtest.Harness, up *bool) stream.Stream[Visit]{
		"cut off": func(h *streamtest.Harness, up *bool) stream.Stream[Visit] {
			return stream.From(h.Topology(), "other", remote{old, up})
		},
		"backpressure": func(h *streamtest.Harness, up *bool) stream.Stream[Visit] {
			in := streamtest.In[Visit](h, "other")
			in.Send(old...)
			streamtest.Out(h, "down-out", stream.TryMap(in.Stream().Rebalance(), "down", func(_ context.Context, v Visit) (Visit, error) {
				if !*up {
					return v, bolt.Outage(errors.New("no route to host"))
				}
				return v, nil
			}))
			return in.Stream()
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, up := streamtest.New(t), false
			busy := streamtest.In[Visit](h, "busy")
			busy.Send(seconds("a", upTo(31)...)...)
			late := stream.AssignTime(other(h, &up).IdleAfter(time.Minute), "other-clock", visitTime, 0)
			results, tooLate := tens(h, stream.Merge(stream.AssignTime(busy.Stream(), "clock", visitTime, 0), late), nil)
			_ = h.TryAdvance(5 * time.Minute)
			check(t, "after five minutes", results, 0, tooLate, 0)
			up = true
			h.Advance(time.Minute)
			h.Finish()
			check(t, "at the end", results, 5, tooLate, 0)
		})
	}
}

func allIdle(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		a, b := streamtest.In[Visit](h, "a"), streamtest.In[Visit](h, "b")
		results, late := tens(h, stream.Merge(stream.AssignTime(a.Stream().IdleAfter(time.Minute), "clock-a", visitTime, 0),
			stream.AssignTime(b.Stream().IdleAfter(time.Hour), "clock-b", visitTime, 0)), nil)
		a.Send(seconds("a", 0, 12, 25, 61)...)
		b.Send(seconds("a", 0, 21)...)
		for range 4 { // after a kill a source says so again
			h.Advance(time.Minute)
		}
		for range 3 { // the one that is behind is idle last
			h.Advance(2 * time.Hour)
		}
		check(t, "when both are idle", results, 3, late, 0)
		b.Send(seconds("a", 22, 65)...)
		h.Finish()
		check(t, "at the end", results, 4, late, 1)
	})
}

func closeIdle(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Visit](h, "visits")
		results, late := tens(h, stream.AssignTime(in.Stream().IdleAfter(time.Minute), "clock", visitTime, 0), visited.CloseIdle)
		in.Send(seconds("a", 0, 5, 12)...)
		h.Settle()
		check(t, "at once", results, 1, late, 0)
		for range 4 {
			h.Advance(time.Minute)
		}
		check(t, "after four minutes", results, 2, late, 0)
		in.Send(seconds("a", 13, 31)...)
		h.Finish()
		check(t, "at the end", results, 3, late, 1)
	})
}

func endCloses(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Visit](h, "visits")
		results, late := tens(h, stream.AssignTime(in.Stream(), "clock", visitTime, time.Hour), nil)
		in.Send(seconds("a", 0, 5, 12, 25)...)
		h.Settle()
		check(t, "before", results, 0, late, 0)
		h.Finish()
		check(t, "at the end", results, 3, late, 0)
	})
}

func exactBound(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Visit](h, "visits")
		results, late := tens(h, stream.AssignTime(in.Stream(), "clock", visitTime, 5*time.Second), nil)
		in.Send(seconds("a", 0, 14.9, 9.9, 15, 9.8)...)
		h.Finish()
		check(t, "at the end", results, 2, late, 1)
		if want := seconds("a", 9.8); len(late.Values()) == 1 && !late.Values()[0].At.Equal(want[0].At) {
			t.Errorf("late is %v, want %v", late.Values(), want)
		}
	})
}

func overlapOnce(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[Visit](h, "visits")
	timed := stream.AssignTime(in.Stream(), "clock", visitTime, 0)
	added := 0
	count := stream.Fold(func(n *int64, _ Visit) { *n++; added++ }, func(into, from *int64) { *into += *from })
	w := stream.WindowAll(timed, stream.Hopping(100*time.Second, time.Second)).DropLate()
	out := streamtest.Out(h, "out", stream.AggregateWindow(w, "count", count))
	in.Send(seconds("a", upTo(50)...)...)
	h.Finish()
	total := int64(0)
	for _, r := range out.Values() {
		total += r.Value
	}
	if total != 50*100 || added != 50 {
		t.Errorf("the windows count %d visits, which were added %d times: want %d and 50", total, added, 50*100)
	}
}

func sessionsJoin(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Visit](h, "visits")
		timed := stream.AssignTime(in.Stream(), "clock", visitTime, time.Minute)
		w := stream.Window(stream.KeyBy(timed, func(v Visit) string { return v.Page }), stream.Sessions(15*time.Second)).DropLate()
		out := streamtest.Out(h, "out", w.Count("count"))
		in.Send(seconds("a", 0, 20, 10, 100)...)
		h.Finish()
		want := []stream.Result[string, int64]{{Key: "a", Start: second(0).UTC(), End: second(35).UTC(), Value: 3}, {Key: "a", Start: second(100).UTC(), End: second(115).UTC(), Value: 1}}
		if got := out.Values(); !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}

// Of two visits one has many partners, which all wait for it, and the other none. It comes alone, once, when event time has passed it.
func outerOnce(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		left, right := streamtest.In[Visit](h, "left"), streamtest.In[Visit](h, "right")
		keyed := func(in *streamtest.Input[Visit], name string) stream.Keyed[string, Visit] {
			return stream.KeyBy(stream.AssignTime(in.Stream(), name, visitTime, 0), func(v Visit) string { return v.Page })
		}
		joined := stream.Join(keyed(left, "clock-l"), keyed(right, "clock-r"), stream.Between(-time.Second, 10*time.Second)).DropLate().Left("join")
		out := streamtest.Out(h, "out", joined)
		alone := func() (pairs, alone int) {
			for _, p := range out.Values() {
				if p.HasRight {
					pairs++
				} else {
					alone++
				}
			}
			return pairs, alone
		}
		right.Send(seconds("a", 0, 0, 0, 0, 0, 0, 0, 0)...)
		left.Send(seconds("a", 1, 20)...)
		h.Settle()
		if n, m := alone(); n != 8 || m != 0 {
			t.Errorf("%d pairs, %d values alone: want 8 and 0", n, m)
		}
		right.Send(seconds("a", 50, 51)...)
		left.Send(seconds("a", 40, 41)...)
		h.Settle()
		if n, m := alone(); n != 11 || m != 1 {
			t.Errorf("%d pairs, %d values alone: want 11 and 1", n, m)
		}
		h.Finish()
	})
}

// The ways of a diamond, and another source, are held to a millisecond of event time apart.
func driftEnds(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		h.Topology().MaxDrift(time.Millisecond)
		a, b := streamtest.In[Visit](h, "a"), streamtest.In[Visit](h, "b")
		timed := stream.AssignTime(a.Stream(), "clock-a", visitTime, 0)
		first := stream.Filter(timed, "first", func(v Visit) bool { return v.At.Unix() < 5 }).Isolate()
		rest := stream.Filter(timed, "rest", func(v Visit) bool { return v.At.Unix() >= 5 }).Isolate()
		results, late := tens(h, stream.Merge(first, rest, stream.AssignTime(b.Stream(), "clock-b", visitTime, 0)), nil)
		a.Send(seconds("a", upTo(20)...)...)
		b.Send(seconds("b", 0, 100)...)
		h.Finish()
		check(t, "at the end", results, 4, late, 0)
	})
}

// A source is idle after a day, which the test lets pass.
func clockByHand(t *testing.T) {
	h := streamtest.New(t)
	in, silent := streamtest.In[Visit](h, "visits"), streamtest.In[Visit](h, "silent")
	results, late := tens(h, stream.Merge(stream.AssignTime(in.Stream(), "clock", visitTime, 0),
		stream.AssignTime(silent.Stream().IdleAfter(24*time.Hour), "silent-clock", visitTime, 0)), nil)
	in.Send(seconds("a", 0, 5, 12)...)
	h.Advance(23 * time.Hour)
	check(t, "before a day has passed", results, 0, late, 0)
	h.Advance(2 * time.Hour)
	check(t, "after a day", results, 1, late, 0)
}
