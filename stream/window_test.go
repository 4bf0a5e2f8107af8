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

// A Visit is a value with its time.
type Visit struct {
	Page string
	At   time.Time
}

func visitTime(v Visit) time.Time { return v.At }

// visits returns visits over a minute, each up to three seconds late, and some later.
func visits(seed uint64, n int) []Visit {
	r := rand.New(rand.NewPCG(seed, 2))
	begin := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	all := make([]Visit, n)
	for i := range all {
		at := begin.Add(time.Duration(i) * time.Minute / time.Duration(n)).Add(-time.Duration(r.IntN(3000)) * time.Millisecond)
		if r.IntN(10) == 0 {
			at = at.Add(-20 * time.Second)
		}
		all[i] = Visit{Page: fmt.Sprint("page", r.IntN(4)), At: at}
	}
	return all
}

// windows runs a count for each page and ten seconds, and returns the results and the values that came late.
func windows(t testing.TB, h *streamtest.Harness, seed uint64) (counts map[string]int64, late map[Visit]int) {
	in := streamtest.In[Visit](h, "visits")
	timed := stream.AssignTime(in.Stream(), "clock", visitTime, 3*time.Second)
	perPage := stream.Window(stream.KeyBy(timed, func(v Visit) string { return v.Page }), stream.Tumbling(10*time.Second))
	results := perPage.Count("count").Parallel(2)
	out, tooLate := streamtest.Out(h, "out", results), streamtest.Out(h, "too-late", stream.Late[Visit](results))
	for _, v := range visits(seed, 60) {
		in.Send(v)
	}
	h.Finish()
	counts, late = map[string]int64{}, map[Visit]int{}
	for _, r := range out.Values() {
		key := fmt.Sprintf("%s %s-%s", r.Key, r.Start.Format("04:05"), r.End.Format("04:05"))
		if counts[key] != 0 {
			t.Errorf("%s has two results", key)
		}
		counts[key] = r.Value
	}
	for _, v := range tooLate.Values() {
		late[v]++
	}
	return counts, late
}

// Windows and late values are those of a plain program that sees the values in order, whatever is killed.
func TestTumbling(t *testing.T) {
	wantCounts, wantLate := map[string]int64{}, map[Visit]int{}
	var newest time.Time
	for _, v := range visits(1, 60) {
		start := v.At.Truncate(10 * time.Second)
		if end := start.Add(10 * time.Second); !end.After(newest.Add(-3 * time.Second).Truncate(100 * time.Millisecond)) {
			wantLate[v]++
		} else {
			wantCounts[fmt.Sprintf("%s %s-%s", v.Page, start.Format("04:05"), end.Format("04:05"))]++
		}
		if v.At.After(newest) {
			newest = v.At
		}
	}
	if len(wantLate) == 0 || len(wantCounts) < 10 {
		t.Fatalf("%d late values and %d results test little", len(wantLate), len(wantCounts))
	}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		counts, late := windows(t, h, 1)
		if !maps.Equal(counts, wantCounts) {
			t.Errorf("counts %v, want %v", counts, wantCounts)
		}
		if !maps.Equal(late, wantLate) {
			t.Errorf("late %v, want %v", late, wantLate)
		}
	})
}

// The same values are late under every strategy, and under any kills.
func TestLateUnderKills(t *testing.T) {
	seeds := nightly.Seeds[uint64](66, 200)
	for seed := range seeds {
		wantCounts, wantLate := windows(t, streamtest.New(t), seed)
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			r := rand.New(rand.NewPCG(seed, 3))
			h := streamtest.New(t, streamtest.WithStrategy(s))
			for range 1 + r.IntN(4) {
				h.KillAt(r.IntN(250), []string{"visits", "count", "out"}[r.IntN(3)])
			}
			counts, late := windows(t, h, seed)
			if !maps.Equal(counts, wantCounts) || !maps.Equal(late, wantLate) {
				t.Fatalf("%v, seed %d: counts %v, want %v; late %v, want %v", s, seed, counts, wantCounts, late, wantLate)
			}
		}
	}
}

// A strategy that emits values again is refused, and so are windows whose late values nobody reads.
func TestWindowErrors(t *testing.T) {
	build := func(change func(stream.Windowed[string, Visit]) stream.Windowed[string, Visit], late time.Duration, windows stream.Windows) *stream.Topology {
		top := stream.New("windows")
		in := stream.AssignTime(stream.From(top, "visits", stream.Generate(10, func(i int64) Visit { return Visit{At: time.Unix(i, 0)} })), "clock", visitTime, late)
		w := stream.Window(stream.KeyBy(in, func(v Visit) string { return v.Page }), windows)
		stream.To(change(w).Count("count"), "out", discard[stream.Result[string, int64]]{})
		return top
	}
	same := func(w stream.Windowed[string, Visit]) stream.Windowed[string, Visit] { return w }
	for want, top := range map[string]*stream.Topology{
		"read them with Late, or call DropLate": build(same, 0, stream.Tumbling(time.Minute)),
		"Tumbling(0s): take 1ms to":             build(stream.Windowed[string, Visit].DropLate, 0, stream.Tumbling(0)),
		"the zero Windows":                      build(stream.Windowed[string, Visit].DropLate, 0, stream.Windows{}),
		"values come -1s late":                  build(stream.Windowed[string, Visit].DropLate, -time.Second, stream.Tumbling(time.Minute)),
	} {
		if _, err := top.Builder().Build(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	_, err := build(stream.Windowed[string, Visit].DropLate, 0, stream.Tumbling(time.Minute)).Builder().BuildWith(nil, bolt.Strategy{Name: "acker", Reemits: true})
	if err == nil || !strings.Contains(err.Error(), "would then be late for AssignTime") {
		t.Errorf("acker: %v", err)
	}
}
