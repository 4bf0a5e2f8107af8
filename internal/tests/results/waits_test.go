package results

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// Values that wait in a Deduplicate pass when its sources are idle. Event time stays, so those that follow within the
// bound are not late, and their duplicates are still known.
func TestDeduplicateLetsFirstValuesPass(t *testing.T) {
	for _, channels := range []int{1, 2} {
		idleKills(t, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[event](h, "in")
			timed := stream.AssignTime(in.Stream().Parallel(2).IdleAfter(time.Minute), "time", event.when, time.Minute)
			joined := stream.Filter(timed, "join", func(event) bool { return true }).Parallel(channels)
			once := stream.KeyBy(joined, event.key).Deduplicate("once", time.Hour).DropLate().Parallel(1)
			out := orderOut(h, "out", once)
			streamtest.Out(h, "sorted", stream.Sort(once, "sort").DropLate())

			in.Send(at("a", 9*time.Second), at("a", 8*time.Second), at("c", 7*time.Second), at("b", 6*time.Second))
			idleRest(h)
			orderEqual(t, out.Values(), "b 6s", "c 7s", "a 8s")
			in.Send(at("d", 0), at("c", time.Second), at("a", time.Minute))
			idleRest(h)
			orderEqual(t, out.Values(), "b 6s", "c 7s", "a 8s", "d 0s")
			h.Finish()
			if len(out.Values()) != 4 || h.Late() != 0 {
				t.Errorf("%q have passed, and %d are late", out.Values(), h.Late())
			}
		})
	}
}

// A scripted source emits its bursts ten seconds apart, and then stays quiet. Only the first task has values, unless
// all is set.
type scripted struct {
	bursts [][]event
	all    bool
	done   func() // is called when all are emitted; may be nil

	next  int
	after time.Time
}

func (s scripted) New() stream.Reader[event] { return &s }

func (s *scripted) Open(ctx bolt.Context) error {
	if !s.all && ctx.Task().Alias.Index > 0 {
		s.bursts = nil
	}
	return nil
}

func (s *scripted) Position(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(s.next)) }

func (s *scripted) Seek(position []byte) error {
	next, _ := binary.Uvarint(position)
	s.next = int(next)
	return nil
}

func (s *scripted) Next(_ context.Context, out func(event)) error {
	if s.next == len(s.bursts) && s.done != nil {
		s.done()
	}
	if s.next == len(s.bursts) || time.Now().Before(s.after) {
		return spout.ErrIdle
	}
	for _, e := range s.bursts[s.next] {
		out(e)
	}
	s.next++
	s.after = time.Now().Add(10 * time.Second)
	return nil
}

// warningsOf runs a topology for a time of the test's clock, or to its end, and returns its warnings by their steps.
func warningsOf(t *testing.T, top *stream.Topology, d time.Duration) map[string][]string {
	var mu sync.Mutex
	warnings := map[string][]string{}
	natstest.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), d)
		defer cancel()
		_, err := askback.Run(ctx, top, askback.OnEvent(func(e askback.Event) {
			mu.Lock()
			defer mu.Unlock()
			if e.Kind == askback.Notice {
				warnings[e.Connection] = append(warnings[e.Connection], e.Err.Error())
			}
		}))
		if err != nil && ctx.Err() == nil {
			t.Fatal(err)
		}
	})
	return warnings
}

// wantWarnings expects one warning of each of some steps, with a text in it, and none of the others.
func wantWarnings(t *testing.T, got map[string][]string, want map[string]string) {
	t.Helper()
	for step, texts := range got {
		part, wanted := want[step]
		if !wanted || len(texts) != 1 || !strings.Contains(texts[0], part) {
			t.Errorf("step %q warns %q, want %q", step, texts, part)
		}
	}
	for step, part := range want {
		if got[step] == nil {
			t.Errorf("step %q does not warn %q", step, part)
		}
	}
}

// Each step that keeps values on a quiet input says so, and none does once its remedy is declared.
func TestHeldValuesWarn(t *testing.T) {
	top := stream.New("held")
	for _, mended := range []bool{false, true} {
		name := func(step string) string { return fmt.Sprint(step, "-", mended) }
		closing := func(step interface{ CloseIdle() stream.Stream[event] }) {
			if mended {
				step.CloseIdle()
			}
		}
		source := scripted{bursts: [][]event{{at("a", 0), at("b", 0), at("c", 0)}}}
		in := stream.From(top, name("in"), source).Parallel(2)
		if mended {
			in.IdleAfter(time.Second)
		}
		timed := stream.AssignTime(in, name("time"), event.when, time.Minute)
		keys := stream.KeyBy(timed, event.key)
		keys.Deduplicate(name("once"), time.Hour).DropLate()
		closing(keys.Sort(name("sort")).DropLate())
		enriched := stream.Enrich(keys, keys).DropLate().Left(name("enrich"))
		running := keys.Running().ExpireAfter(time.Hour).Count(name("running"))
		process := stream.Process(name("process"), newFirsts, stream.OnKeyed(keys, (*firsts).take))
		over := stream.AggregateOver(keys, name("over"), time.Hour, stream.Count[event]()).DropLate()
		if mended {
			over.CloseIdle()
			enriched.CloseIdle()
			running.CloseIdle()
			process.CloseIdle()
		}
		idleMinutes(timed).Count(name("window"))
		keys.ExpireAfter(time.Hour).Count(name("expire"))
	}
	wantWarnings(t, warningsOf(t, top, 35*time.Second), map[string]string{
		"once-false":    `declare IdleAfter on source "in-false" and any other source, or let`,
		"sort-false":    "and CloseIdle on the step",
		"over-false":    "and CloseIdle on the step",
		"enrich-false":  "and CloseIdle on the step",
		"running-false": "which also ends its keys",
		"process-false": "which also fires its timers",
	})
}

// A Deduplicate that releases values at an idle time is healthy, and so is one whose values wait while event time
// moves.
func TestDeduplicateDoesNotWarn(t *testing.T) {
	top := stream.New("winner")
	for step, second := range map[string]time.Duration{"earlier": -time.Second, "later": time.Second} {
		in := stream.From(top, step+"-in", scripted{bursts: [][]event{{at("a", 0)}, {at("a", second)}}})
		timed := stream.AssignTime(in.Parallel(2).IdleAfter(time.Second), step+"-time", event.when, time.Minute)
		stream.KeyBy(timed, event.key).Deduplicate(step, time.Hour).DropLate()
	}
	moving := scripted{all: true}
	for i := range time.Duration(4) {
		moving.bursts = append(moving.bursts, []event{at("a", i*time.Second), at("b", i*time.Second)})
	}
	timed := stream.AssignTime(stream.From(top, "in", moving).Parallel(2), "time", event.when, time.Minute)
	stream.KeyBy(timed, event.key).Deduplicate("moving", time.Hour).DropLate()
	wantWarnings(t, warningsOf(t, top, 35*time.Second), nil)
}

type wordCount = stream.Result[string, int64]

func clockedCounts(s stream.Stream[event]) stream.Stream[wordCount] {
	return stream.Window(stream.KeyBy(s.ByProcessingTime(), event.key), stream.Tumbling(time.Minute)).Count("count")
}

func ranking(timed stream.Stream[wordCount]) stream.Stream[stream.Result[struct{}, []wordCount]] {
	best := stream.TopK(2, func(c wordCount) int64 { return c.Value })
	return stream.AggregateWindow(stream.WindowAll(timed, stream.Tumbling(time.Minute)), "top", best)
}

// The ranking of a window of processing time comes when that window ends: also if some tasks have no key, the source is
// idle, or other watermarks pass through the windows.
func TestRollingTopByTheClock(t *testing.T) {
	for _, tasks := range [][2]int{{4, 4}, {3, 1}, {1, 2}} {
		idleKills(t, func(t testing.TB, h *streamtest.Harness) {
			in, other := idleInput(h, "in", 1)
			counts := clockedCounts(other).Parallel(tasks[0])
			some := stream.Filter(counts, "some", func(c wordCount) bool { return c.Key != "" })
			timed := stream.AssignTime(some, "time", wordCount.Time, 0).Parallel(tasks[1])
			out := streamtest.Out(h, "out", ranking(timed))
			var want []string
			for minute, words := range []string{"ant bee ant", "", "cat bee cat cat", "bee"} {
				for _, word := range strings.Fields(words) {
					in.Send(at(word, time.Duration(minute)*time.Hour))
				}
				end := h.Now().Truncate(time.Minute).Add(time.Minute)
				h.Advance(end.Sub(h.Now()))
				best := []string{"ant 2, bee 1", "", "cat 3, bee 1", "bee 1"}[minute]
				if best != "" {
					want = append(want, end.Format("15:04 ")+best)
				}
				var got []string
				for _, r := range out.Values() {
					var best []string
					for _, c := range r.Value {
						best = append(best, fmt.Sprint(c.Key, " ", c.Value))
					}
					got = append(got, r.End.Format("15:04 ")+strings.Join(best, ", "))
				}
				if !slices.Equal(got, want) {
					t.Fatalf("%v tasks, after minute %d:\n got %q\nwant %q", tasks, minute, got, want)
				}
			}
		})
	}
}

// An AssignTime that cannot follow the clock of the windows before it says how it could.
func TestLateRankingWarns(t *testing.T) {
	type counts = stream.Stream[wordCount]
	rank := func(s counts, of func(wordCount) time.Time, bound time.Duration) stream.Windowed[struct{}, wordCount] {
		return stream.WindowAll(stream.AssignTime(s, "time", of, bound), stream.Tumbling(time.Minute)).DropLate()
	}
	const direct = "right behind that step, with Result.Time"
	for name, c := range map[string]struct {
		want    string
		declare func(counts)
	}{
		"follows": {"", func(s counts) {
			rank(s, func(c wordCount) time.Time { return c.Time() }, time.Second).Count("top")
		}},
		"start": {direct, func(s counts) {
			rank(s, func(c wordCount) time.Time { return c.Start }, time.Second).Count("top")
		}},
		"mapped": {direct, func(s counts) {
			rank(stream.Map(s, "map", func(c wordCount) wordCount { return c }), wordCount.Time, 0).Count("top")
		}},
		"other times": {"", func(s counts) {
			rank(s, func(c wordCount) time.Time { return time.Unix(int64(c.Key[0]), 0) }, time.Second).Count("top")
		}},
		"closes": {`leave out CloseIdle at step "top"`, func(s counts) {
			rank(s, wordCount.Time, 0).CloseIdle().Count("top")
		}},
	} {
		top := stream.New("ranking")
		c.declare(clockedCounts(stream.From(top, "in", scripted{}).IdleAfter(time.Hour)))
		plan, err := top.Builder().Build()
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(plan.Warnings(), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: warns %q, want %q", name, got, c.want)
		}
	}
}

// A ranking by the clock loses no value when the tasks whose clocks it follows become more or fewer.
func TestRollingTopIsRescaled(t *testing.T) {
	const size = 3000
	dir, counted := t.TempDir(), new(atomic.Int64)
	for run, tasks := range []int{2, 3, 1} {
		top := stream.New("rescaled")
		words := stream.Generate(size, func(n int64) event { return at(fmt.Sprint(n%2), 0) }).Rate(size)
		keys := stream.KeyBy(stream.From(top, "in", words).ByProcessingTime(), event.key)
		short := stream.Tumbling(20 * time.Millisecond)
		timed := stream.AssignTime(stream.Window(keys, short).Count("count").Parallel(tasks), "time", wordCount.Time, 0)
		sum := stream.Sum(func(c wordCount) int64 { return c.Value })
		enough, drain := context.WithCancel(t.Context())
		stream.ForEach(stream.AggregateWindow(stream.WindowAll(timed, short), "sum", sum), "out",
			func(_ context.Context, r stream.Result[struct{}, int64]) error {
				counted.Add(r.Value)
				if run < 2 {
					drain()
				}
				return nil
			})
		_, err := askback.Run(t.Context(), top, askback.WithDir(dir), askback.WithDrain(enough.Done(), time.Minute))
		drain()
		if err != nil {
			t.Fatalf("%d tasks: %v", tasks, err)
		}
	}
	if counted.Load() != size {
		t.Errorf("the windows hold %d of %d values", counted.Load(), size)
	}
}
