package connect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func TestIdleSourceIsWokenAndNotPolled(t *testing.T) {
	t.Parallel()
	b, out := newBoard("a"), new(ledger[tick])
	j := start(t, copying(b.source(), out.sink(connect.SinkOptions{})), askback.WithSnapshotEvery(10*time.Millisecond))
	for n := range 3 {
		b.add("a", n)
		j.until("the record is committed", out.has(n+1))
	}
	snapshots, since := uint64(0), 0
	j.until("the source takes no snapshots", func(p *askback.Progress, looks int) bool {
		if now := p.Tasks[0].Counts.Snapshots; now != snapshots {
			snapshots, since = now, looks
		}
		return looks >= since+3
	})
	j.until("its position is reported", func(*askback.Progress, int) bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return maps.Equal(b.reported, map[string]connect.Offset{"a": 3})
	})
	b.do(func() {
		if b.reads > 8 {
			t.Errorf("%d reads for 3 records", b.reads)
		}
	})
}

func minutes(top *stream.Topology, in stream.Stream[tick], out *ledger[int64]) *stream.Topology {
	windows := stream.WindowAll(stream.AssignTime(in, "time", tick.time, 0), stream.Tumbling(time.Minute)).DropLate()
	counts := stream.Map(windows.Count("count"), "value", func(r stream.Result[struct{}, int64]) int64 { return r.Value })
	stream.To(counts, "out", out.sink(connect.SinkOptions{}))
	return top
}

// An empty partition goes idle. One that is away does not, however long that lasts, and is a problem
// while the others flow.
func TestPartitionThatIsAwayIsNotIdle(t *testing.T) {
	t.Parallel()
	b, out, top := newBoard("away", "empty", "live"), new(ledger[int64]), stream.New("minutes")
	b.broken["away"] = bolt.Outage(errors.New("no leader"))
	b.add("away", 2, 3, 70)
	b.add("live", 0, 1, 61, 125)
	j := start(t, minutes(top, stream.From(top, "in", b.source()).IdleAfter(20*time.Millisecond), out))
	j.until("the outage is a problem", func(p *askback.Progress, _ int) bool {
		return slices.ContainsFunc(p.Problems(), func(p askback.Problem) bool {
			return p.Kind == askback.ProblemOutage && strings.Contains(p.Text, "partition away: no leader")
		})
	})
	if got := out.all(); len(got) > 0 {
		t.Fatalf("windows %v were closed without the partition", got)
	}
	b.do(func() { clear(b.broken) })
	j.until("two windows are closed", out.has(2))
	if got := out.all(); !slices.Equal(got, []int64{4, 2}) {
		t.Errorf("the windows have %v values, want 4 and 2", got)
	}
	j.until("the problem is gone", func(p *askback.Progress, _ int) bool { return len(p.Problems()) == 0 })
}

func TestEventTimeNamesThePartitionThatHoldsIt(t *testing.T) {
	t.Parallel()
	b, top := newBoard("empty", "live"), stream.New("minutes")
	b.add("live", 0, 1, 61)
	j := start(t, minutes(top, stream.From(top, "in", b.source()), new(ledger[int64])))
	j.until("it is named", func(p *askback.Progress, _ int) bool {
		return strings.Contains(fmt.Sprint(p.EventTime()), "partition empty")
	})
}

func TestLagGrowsUnderBackpressure(t *testing.T) {
	t.Parallel()
	b, top, health := newBoard("a"), stream.New("stuck"), new(askback.Health)
	stuck := stream.TryMap(stream.From(top, "in", b.source()).Rebalance(), "stuck", func(ctx context.Context, v tick) (tick, error) {
		<-ctx.Done()
		return v, ctx.Err()
	})
	stream.To(stuck, "out", new(ledger[tick]).sink(connect.SinkOptions{}))
	b.records["a"] = slices.Repeat([]string{"1"}, 50_000)
	j := start(t, top, askback.WithHealth(health), askback.WithWindow(16<<10))
	j.until("the source is held back", func(p *askback.Progress, _ int) bool { return p.Tasks[0].Blocked != "" })
	b.do(func() { b.records["a"] = slices.Repeat([]string{"1"}, 90_000) })
	j.until("the lag is all that it has not read", func(p *askback.Progress, _ int) bool {
		page := httptest.NewRecorder()
		health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		for line := range strings.Lines(page.Body.String()) {
			if strings.HasPrefix(line, "askback_task_source_lag") {
				return strings.HasSuffix(line, fmt.Sprintln("}", 90_000-p.Done))
			}
		}
		return false
	})
}

// A broken connection often is an io.EOF. It must not end the input.
func TestWrappedEOFIsNoEnd(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"a", ""} {
		b := newBoard("a")
		b.final, b.broken[where] = true, fmt.Errorf("get records: %w", io.EOF)
		top := copying(b.source(), new(ledger[tick]).sink(connect.SinkOptions{})).Restart(topology.RestartPolicy{Attempts: 2})
		if _, err := askback.Run(t.Context(), top); err == nil || !strings.Contains(err.Error(), "get records: EOF") {
			t.Errorf("%q is broken, and the run ends with %v", where, err)
		}
	}
}

func TestRecordThatCannotBeDecoded(t *testing.T) {
	t.Parallel()
	run := func(policy func(stream.Stream[tick])) (*askback.Report, []askback.GivenUp, []tick, error) {
		b, out, top := newBoard(), new(ledger[tick]), stream.New("policy")
		b.add("a", 1, "two", 3)
		b.final = true
		in := stream.From(top, "in", b.source())
		policy(in)
		stream.To(in, "out", out.sink(connect.SinkOptions{}))
		var lost []askback.GivenUp
		report, err := askback.Run(t.Context(), top, askback.OnLost(func(g askback.GivenUp) { lost = append(lost, g) }))
		return report, lost, out.all(), err
	}
	good := []tick{{"a", 1}, {"a", 3}}

	_, _, _, err := run(func(stream.Stream[tick]) {})
	failed, ok := errors.AsType[*bolt.TupleError](err)
	if !ok || !strings.Contains(failed.Tuple, `"two"`) || !strings.Contains(err.Error(), "a@1: no number") {
		t.Errorf("without a policy: %v", err)
	}

	report, lost, got, err := run(func(in stream.Stream[tick]) { in.Drop() })
	must.Do(t, err)
	if !slices.Equal(got, good) || report.Totals().Dropped != 1 || len(lost) != 1 || lost[0].Policy != topology.Drop || lost[0].Tuple.String(0) != "two" {
		t.Errorf("with Drop: %v, %d dropped, lost %v", got, report.Totals().Dropped, lost)
	}

	dead := new(ledger[string])
	report, _, got, err = run(func(in stream.Stream[tick]) {
		texts := stream.Map(stream.DeadLetters[[]byte](in), "text", func(d stream.Dead[[]byte]) string { return fmt.Sprintf("%s|%s|%s", d.ID, d.Reason, d.Value) })
		stream.To(texts, "dead", dead.sink(connect.SinkOptions{}))
	})
	must.Do(t, err)
	if !slices.Equal(got, good) || report.Totals().Dead != 1 || !slices.Equal(dead.all(), []string{"a@1|a@1: no number|two"}) {
		t.Errorf("with DeadLetters: %v, %d dead: %q", got, report.Totals().Dead, dead.all())
	}
}

type hidden struct{ offset int64 }

func (h hidden) At() int64 { return h.offset }

func TestRefusedWhenBuilt(t *testing.T) {
	same := func(v tick) tick { return v }
	for want, declare := range map[string]func(*stream.Topology, stream.Stream[tick]){
		"only if it is fused with it": func(_ *stream.Topology, in stream.Stream[tick]) {
			stream.AssignTime(stream.Map(in.Rebalance(), "same", same), "time", tick.time, 0)
		},
		"": func(_ *stream.Topology, in stream.Stream[tick]) {
			stream.AssignTime(in.Isolate(), "time", tick.time, 0)
		},
		"declare them with TimeBy": func(_ *stream.Topology, in stream.Stream[tick]) {
			names := stream.Map(stream.AssignTime(in, "time", tick.time, 0), "name", func(v tick) string { return v.Partition })
			stream.KeyBy(names, func(s string) string { return s }).ExpireAfter(time.Hour).Count("count")
		},
		"call DeadLetters[[]byte]":        func(_ *stream.Topology, in stream.Stream[tick]) { stream.DeadLetters[tick](in) },
		"no step reads its dead letters":  func(_ *stream.Topology, in stream.Stream[tick]) { stream.DeadLetters[[]byte](in) },
		"neither Retry nor IncludePanics": func(_ *stream.Topology, in stream.Stream[tick]) { in.Retry(1, 0) },
		"would not keep connect_test.hidden.offset": func(top *stream.Topology, _ stream.Stream[tick]) {
			stream.From(top, "hidden", connect.NewSource(func(bolt.Task) (connect.Input[tick, hidden], error) { return nil, nil }))
		},
	} {
		top := stream.New("refused")
		declare(top, stream.From(top, "in", newBoard().source()))
		if _, err := askback.Plan(top); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// One task takes its partitions in any order, so the earliest of equal values must win, not the first to come.
func TestValuesWaitBehindOneTask(t *testing.T) {
	t.Parallel()
	b, out, top := newBoard("late"), new(ledger[tick]), stream.New("once")
	b.broken["late"] = bolt.Outage(errors.New("not yet"))
	b.add("early", 5, 6)
	b.add("late", 1, 2)
	b.final = true
	timed := stream.AssignTime(stream.From(top, "in", b.source()), "time", tick.time, 0)
	stream.To(stream.KeyBy(timed, func(tick) int { return 0 }).Deduplicate("first", time.Hour).DropLate(),
		"out", out.sink(connect.SinkOptions{}))
	j := start(t, top)
	j.until("the one partition is read", func(p *askback.Progress, _ int) bool { return p.Done == 2 })
	b.do(func() { clear(b.broken) })
	<-j.ended
	if got := out.all(); j.err != nil || !slices.Equal(got, []tick{{"late", 1}}) {
		t.Errorf("%v, %v: want the earliest value", got, j.err)
	}
}

func TestTooManyPartitions(t *testing.T) {
	t.Parallel()
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return ticks{20_001, 1}, nil })
	_, err := askback.Run(t.Context(), copying(source, new(ledger[tick]).sink(connect.SinkOptions{})))
	if err == nil || !strings.Contains(err.Error(), "more than 20000 partitions") {
		t.Error(err)
	}
}

func TestTaskWithoutPartitionsHoldsNothingBack(t *testing.T) {
	t.Parallel()
	b, out, top := newBoard(), new(ledger[int64]), stream.New("minutes")
	b.add("only", 0, 1, 61)
	var notices atomic.Int32
	j := start(t, minutes(top, stream.From(top, "in", b.source()).Parallel(3), out), askback.OnEvent(func(e askback.Event) {
		if e.Kind == askback.Notice {
			notices.Add(1)
		}
	}))
	j.until("the window is closed", out.has(1))
	j.until("both other tasks have said so", func(*askback.Progress, int) bool { return notices.Load() == 2 })
}

// A releasing board notes what it may remove.
type releasing struct {
	*board
	released *atomic.Int64
}

func (r releasing) Release(_ context.Context, positions map[string]connect.Offset) error {
	r.released.Store(int64(positions["a"]))
	return nil
}

// Only later snapshots release a position, and an outside that is full sends nothing that leads to one.
func TestIdleSourceReleasesAllThatItHasRead(t *testing.T) {
	t.Parallel()
	in := releasing{newBoard(), new(atomic.Int64)}
	in.add("a", 1, 2, 3)
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return in, nil })
	j := start(t, copying(source, new(ledger[tick]).sink(connect.SinkOptions{})))
	j.until("all is released", func(*askback.Progress, int) bool { return in.released.Load() == 3 })
}

// Its decoder would write values of one type into the memory of another.
func TestSourceConvertsToNoOtherType(t *testing.T) {
	if reflect.TypeFor[*connect.Source[int]]().ConvertibleTo(reflect.TypeFor[*connect.Source[string]]()) {
		t.Error("a program can convert a Source[int] to a Source[string]")
	}
}
