package stream_test

import (
	"fmt"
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

// A window is one with its values, as a plain program finds it.
type window struct {
	key        string
	start, end time.Time
	acts       []Act
}

func (w window) values() string {
	var numbers []int64
	for _, a := range w.acts {
		numbers = append(numbers, a.N)
	}
	slices.Sort(numbers)
	return fmt.Sprint(numbers)
}

func (w window) String() string {
	return fmt.Sprintf("%s %d-%d %s", w.key, w.start.UnixMilli(), w.end.UnixMilli(), w.values())
}

// A grouping is a kind of windows, with a plain function that finds those of some values of one key.
type grouping struct {
	windows stream.Windows
	plain   func(acts []Act) []window
}

var never = time.Unix(9e9, 0) // the end of AllTime

var groupings = map[string]grouping{
	"Tumbling(2s)":   {stream.Tumbling(2 * time.Second), overlapping(2*time.Second, 2*time.Second)},
	"Hopping(5s,2s)": {stream.Hopping(5*time.Second, 2*time.Second), overlapping(5*time.Second, 2*time.Second)},
	"Sessions(1s)":   {stream.Sessions(time.Second), gapped(time.Second)},
	"AllTime": {stream.AllTime(), func(acts []Act) []window {
		if len(acts) == 0 {
			return nil
		}
		return []window{{acts[0].Key, time.Time{}, never, acts}}
	}},
}

func overlapping(size, every time.Duration) func([]Act) []window {
	return func(acts []Act) (all []window) {
		for _, a := range acts {
			at := a.At.UnixNano()
			for start := at - (at%int64(every)+int64(every))%int64(every); start > at-int64(size); start -= int64(every) {
				begin := time.Unix(0, start)
				i := slices.IndexFunc(all, func(w window) bool { return w.start.Equal(begin) })
				if i < 0 {
					i, all = len(all), append(all, window{a.Key, begin, begin.Add(size), nil})
				}
				all[i].acts = append(all[i].acts, a)
			}
		}
		return all
	}
}

func gapped(gap time.Duration) func([]Act) []window {
	return func(acts []Act) (all []window) {
		for _, a := range slices.SortedFunc(slices.Values(acts), func(a, b Act) int { return a.At.Compare(b.At) }) {
			if n := len(all); n > 0 && a.At.Before(all[n-1].end) {
				all[n-1].acts, all[n-1].end = append(all[n-1].acts, a), a.At.Add(gap)
			} else {
				all = append(all, window{a.Key, a.At, a.At.Add(gap), []Act{a}})
			}
		}
		return all
	}
}

// A plainTable is the plain program: it has the values of all open windows, and what was told of them last.
type plainTable struct {
	grouping
	late, lateness, early time.Duration
	now, closed           time.Time
	acts                  map[string][]Act
	told                  map[string]string // by key and start
	revised, results      []string
	tooLate               []Act
}

func row(key string, start time.Time) string { return fmt.Sprint(key, " ", start.UnixMilli()) }

// open returns the windows of a key that are not closed.
func (p *plainTable) open(acts []Act) []window {
	return slices.DeleteFunc(p.plain(acts), func(w window) bool { return !w.end.After(p.closed) })
}

func (p *plainTable) tell(w window) {
	p.told[row(w.key, w.start)] = w.values()
	p.revised = append(p.revised, w.String())
}

func (p *plainTable) take(a Act) {
	before, after := p.open(p.acts[a.Key]), p.open(append(slices.Clone(p.acts[a.Key]), a))
	if p.windows == stream.Sessions(time.Second) {
		if a.At.Before(p.closed) && !slices.ContainsFunc(before, func(w window) bool { return !w.start.After(a.At) }) {
			p.tooLate = append(p.tooLate, a)
			return
		}
	} else if open := p.open([]Act{a}); len(open) < len(p.plain([]Act{a})) {
		if p.tooLate = append(p.tooLate, a); len(open) == 0 {
			return
		}
	}
	p.acts[a.Key] = append(p.acts[a.Key], a)
	renewed := false
	for _, w := range before {
		if p.told[row(w.key, w.start)] != "" && !slices.ContainsFunc(after, func(o window) bool { return o.start.Equal(w.start) }) {
			delete(p.told, row(w.key, w.start))
			p.revised = append(p.revised, "gone "+row(w.key, w.start))
			renewed = true
		}
	}
	if renewed {
		p.tell(after[slices.IndexFunc(after, func(w window) bool { return slices.Contains(w.acts, a) })])
	}
}

// advance tells what has changed, and closes windows.
func (p *plainTable) advance(now time.Time) {
	if !now.After(p.now) {
		return
	}
	crossed := p.early > 0 && floorOf(now, p.early) > floorOf(p.now, p.early)
	p.now = now
	for key, acts := range p.acts {
		for _, w := range p.open(acts) {
			if (crossed || !w.end.After(now)) && p.told[row(key, w.start)] != w.values() {
				p.tell(w)
			}
		}
	}
	p.close(now.Add(-p.lateness))
}

func floorOf(t time.Time, size time.Duration) int64 {
	n := t.UnixNano() / int64(size)
	if t.UnixNano()%int64(size) < 0 {
		n--
	}
	return n
}

func (p *plainTable) close(now time.Time) {
	for key, acts := range p.acts {
		left := map[Act]bool{}
		for _, w := range p.open(acts) {
			if !w.end.After(now) {
				p.results = append(p.results, w.String())
				continue
			}
			for _, a := range w.acts {
				left[a] = true
			}
		}
		p.acts[key] = slices.DeleteFunc(acts, func(a Act) bool { return !left[a] })
	}
	p.closed = now
}

func (p *plainTable) run(all []Act) {
	p.acts, p.told = map[string][]Act{}, map[string]string{}
	p.now, p.closed = time.Unix(-1e9, 0), time.Unix(-2e9, 0)
	mark := p.now
	for i, a := range all {
		p.take(a)
		mark = watermark(mark, all, i, p.late)
		p.advance(mark)
	}
	p.early, p.lateness = 0, 0 // all windows end
	p.advance(never)
}

// told is what a run has emitted.
type told struct {
	results, revised []string
	tooLate          []Act
}

func (p plainTable) topology(t testing.TB, h *streamtest.Harness, all []Act) (got told) {
	t.Helper()
	in := streamtest.In[Act](h, "acts")
	timed := stream.AssignTime(in.Stream(), "clock", actTime, p.late)
	w := stream.Window(stream.KeyBy(timed, func(a Act) string { return a.Key }), p.windows)
	if p.lateness > 0 {
		w = w.Lateness(p.lateness)
	}
	if p.early > 0 {
		w = w.Early(p.early)
	}
	values := stream.AggregateWindow(w, "windows", stream.Collect(func(all []Act) []Act {
		copied := slices.Clone(all)
		clear(all) // it may
		return copied
	}))
	results, revisions := streamtest.Out(h, "out", values), streamtest.Out(h, "revised", stream.Revisions(values))
	late := streamtest.Out(h, "too-late", stream.Late[Act](values))
	in.Send(all...)
	h.Finish()
	got.tooLate = late.Values()
	end := func(of time.Time) time.Time {
		if of.IsZero() {
			return never
		}
		return of
	}
	table := map[string]string{}
	for _, r := range revisions.Values() {
		if r.Gone {
			got.revised = append(got.revised, "gone "+row(r.Key, r.Start))
			delete(table, row(r.Key, r.Start))
			continue
		}
		w := window{r.Key, r.Start, end(r.End), r.Value}
		got.revised = append(got.revised, w.String())
		table[row(r.Key, r.Start)] = w.String()
	}
	for _, r := range results.Values() {
		w := window{r.Key, r.Start, end(r.End), r.Value}
		got.results = append(got.results, w.String())
		if last := table[row(r.Key, r.Start)]; last != w.String() {
			t.Errorf("the last revision is %q, the result %q", last, w)
		}
		delete(table, row(r.Key, r.Start))
	}
	if len(table) > 0 {
		t.Errorf("told and no result: %v", table)
	}
	return got
}

// What is told of windows before they are final, what is final, and what is late are that of a plain program, whatever is killed.
func TestRevisions(t *testing.T) {
	seeds := nightly.Seeds[uint64](20, 60)
	for name, g := range groupings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			revised, gone := 0, 0
			for seed := range seeds {
				r := rand.New(rand.NewPCG(seed, 7))
				all := acts(r, 80)
				p := plainTable{grouping: g, late: time.Duration(r.IntN(3)) * 300 * time.Millisecond}
				if r.IntN(3) > 0 {
					p.early = []time.Duration{300 * time.Millisecond, time.Second, 7 * time.Second}[r.IntN(3)]
				}
				if g.windows != stream.AllTime() && (p.early == 0 || r.IntN(3) > 0) {
					p.lateness = []time.Duration{time.Millisecond, 2 * time.Second, 10 * time.Second}[r.IntN(3)]
				}
				if p.early+p.lateness == 0 {
					p.early = time.Second
				}
				want := p
				want.run(all)
				got := p.topology(t, streamtest.New(t), all)
				compare(t, "results", got.results, want.results)
				compare(t, "revisions", got.revised, want.revised)
				if !slices.Equal(got.tooLate, want.tooLate) {
					t.Errorf("late %v\nwant %v", got.tooLate, want.tooLate)
				}
				revised += len(want.revised) - len(want.results)
				for _, s := range want.revised {
					if s[:2] == "go" {
						gone++
					}
				}
				for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
					h := streamtest.New(t, streamtest.WithStrategy(s))
					for range 1 + r.IntN(4) {
						h.KillAt(r.IntN(250), []string{"acts", "windows", "out", "revised"}[r.IntN(4)])
					}
					again := p.topology(t, h, all)
					if !slices.Equal(again.results, got.results) || !slices.Equal(again.revised, got.revised) || !slices.Equal(again.tooLate, got.tooLate) {
						t.Errorf("%v with kills: %v\nwithout: %v", s, again, got)
					}
				}
				if t.Failed() {
					t.Fatalf("seed %d, late %v, lateness %v, early %v", seed, p.late, p.lateness, p.early)
				}
			}
			if revised < 20 || (gone == 0) == (name == "Sessions(1s)") {
				t.Errorf("%d revisions more than results, and %d are gone: this tests little", revised, gone)
			}
		})
	}
}

// compare compares as sets: keys are closed in another order by the plain program.
func compare(t testing.TB, what string, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			t.Errorf("%d %s, want %d; from %d on:\ngot  %q\nwant %q", len(got), what, len(want), i,
				got[min(i, len(got)):min(i+3, len(got))], want[min(i, len(want)):min(i+3, len(want))])
			return
		}
	}
}

// Values that are combined before they travel, also late ones, change the results of windows as others do. Windows of final results find none late.
func TestRevisionsCombined(t *testing.T) {
	all := acts(rand.New(rand.NewPCG(2, 9)), 80)
	run := func(t testing.TB, h *streamtest.Harness, combine bool) (told []string) {
		in := streamtest.In[Act](h, "acts")
		timed := stream.AssignTime(in.Stream(), "clock", actTime, 0)
		w := stream.Window(stream.KeyBy(timed, func(a Act) string { return a.Key }), stream.Tumbling(2*time.Second)).DropLate().Lateness(5 * time.Second)
		if combine {
			w = w.Combine()
		}
		sums := stream.AggregateWindow(w, "sums", stream.Sum(number)).Parallel(2)
		totals := stream.AggregateWindow(stream.WindowAll(sums, stream.Tumbling(10*time.Second)), "totals", stream.Count[stream.Result[string, int64]]())
		revised, final := streamtest.Out(h, "revised", stream.Revisions(sums)), streamtest.Out(h, "final", totals)
		late := streamtest.Out(h, "too-late", stream.Late[stream.Result[string, int64]](totals))
		in.Send(all...)
		h.Finish()
		if n := len(late.Values()); n > 0 || len(final.Values()) < 3 || h.Late("sums") == 0 {
			t.Errorf("%d results are late for the next windows, which have %d results; %d values are late", n, len(final.Values()), h.Late("sums"))
		}
		for _, r := range revised.Values() {
			told = append(told, fmt.Sprint(r.Key, r.Start.Unix(), " ", r.Value))
		}
		for _, r := range final.Values() {
			told = append(told, fmt.Sprint(r.Start.Unix(), " ", r.Value))
		}
		return told
	}
	want := run(t, streamtest.New(t), false)
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) { compare(t, "results", run(t, h, true), want) })
}

// What cannot be told before it is final is refused, with the remedy.
func TestRevisionsRefused(t *testing.T) {
	type windowed = stream.Windowed[string, Act]
	minute := stream.Tumbling(time.Minute)
	for want, c := range map[string]struct {
		windows stream.Windows
		declare func(windowed)
	}{
		"read it with Revisions, or leave out Lateness and Early": {minute, func(w windowed) {
			counts := w.Lateness(time.Hour).Count("n")
			stream.Filter(counts, "final", func(stream.Result[string, int64]) bool { return true })
		}},
		"declare Lateness or Early for its windows": {minute, func(w windowed) { stream.Revisions(w.Count("n")) }},
		"Lateness(0s): take 1ms to":                 {minute, func(w windowed) { w.Lateness(0) }},
		"Early(-1s): take 1ms to":                   {minute, func(w windowed) { w.Early(-time.Second) }},
		"AllTime ends with the input":               {stream.AllTime(), func(w windowed) { w.Lateness(time.Hour) }},
		"a value would be in 3600: take at most 1000": {stream.Hopping(time.Hour, time.Second), func(w windowed) {
			stream.Revisions(w.Early(time.Minute).Count("n"))
		}},
		"Early would tell results without them": {minute, func(w windowed) { w.Early(time.Second).Combine().Count("n") }},
		"Early need: give it one": {minute, func(w windowed) {
			stream.AggregateWindow(w.Early(time.Second), "n", stream.Fold(func(*int64, Act) {}, nil))
		}},
		"a window would count them again": {minute, func(w windowed) {
			stream.WindowAll(stream.Revisions(w.Early(time.Second).Count("n")), minute).DropLate().Count("m")
		}},
		"leave out Every and ExpireAfter": {minute, func(windowed) {}},
	} {
		topology := stream.New("refused")
		timed := stream.AssignTime(stream.From(topology, "acts", stream.Slice[Act]()), "clock", actTime, 0)
		byKey := stream.KeyBy(timed, func(a Act) string { return a.Key })
		if want == "leave out Every and ExpireAfter" {
			byKey = byKey.ExpireAfter(time.Hour)
		}
		c.declare(stream.Window(byKey, c.windows).DropLate())
		if _, err := topology.Builder().Build(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}
