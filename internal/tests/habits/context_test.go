package habits_test

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A stamper adds to each value what its context said when it was prepared.
type stamper struct{ stamp string }

func (s *stamper) Prepare(c bolt.Context) error {
	s.stamp = fmt.Sprint(" ", c.Now().UnixNano(), c.Rand(), c.Rand(), c.Now().UnixNano())
	return nil
}

func (s *stamper) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Emit(t.String(0) + s.stamp)
}

type stampSpout struct {
	place
	own stamper
}

func (s *stampSpout) Open(c bolt.Context) error { return s.own.Prepare(c) }

func (s *stampSpout) Next(_ context.Context, out spout.Emitter) error {
	if s.n == 6 {
		return io.EOF
	}
	s.n++
	return out.Emit(s.own.stamp)
}

type stampProcessor struct{ own stamper }

func (p *stampProcessor) Open(c *stream.Context) error { return p.own.Prepare(c) }

func (p *stampProcessor) take(_ *stream.Context, text string, out func(string)) error {
	out(text + p.own.stamp)
	return nil
}

func TestPrepareGetsTheSameTimeAndChanceAfterAKill(t *testing.T) {
	h := streamtest.New(t)
	top := h.Topology()
	in := streamtest.In[string](h, "in")
	top.Builder().Spout("spout", spout.Func(func() spout.Spout { return new(stampSpout) })).Fields("text")
	top.Builder().Bolt("bolt", func() bolt.Bolt { return new(stamper) }).Shuffle("in").Fields("text")
	processed := stream.Process("process", func() *stampProcessor { return new(stampProcessor) },
		stream.On(stream.Read[string](top, "bolt"), (*stampProcessor).take))
	out := streamtest.Out(h, "out", processed)
	spouted := streamtest.Out(h, "spouted", stream.Read[string](top, "spout"))
	in.Send("a")
	for len(out.Values()) == 0 || len(spouted.Values()) == 0 {
		if !h.Step() {
			t.Fatal("no output arrives")
		}
	}
	for range 3 { // the bolt and the processor have no snapshot at the first kill
		h.Kill("spout", "bolt", "process")
		h.Advance(time.Millisecond)
		in.Send("a")
		h.Checkpoint()
	}
	h.Finish()
	for want, got := range map[int][]string{4: out.Values(), 6: spouted.Values()} {
		if len(got) != want || len(slices.Compact(slices.Clone(got))) != 1 {
			t.Errorf("got %q, want the same %d times", got, want)
		}
	}
}

// A reporter tells its stamp, and a setting.
type reporter struct {
	stamper
	setting int
	told    chan<- string
}

func (r *reporter) Execute(context.Context, tuple.Tuple, bolt.Emitter) error {
	select {
	case r.told <- fmt.Sprint(r.setting, r.stamp):
	default:
	}
	return nil
}

func TestPrepareGetsTheSameTimeAndChanceAfterADeploy(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "savepoint")
	deploy := func(setting int, options ...askback.Option) (stamp string) {
		told, drain := make(chan string, 1), make(chan struct{})
		b := topology.New("habit")
		b.Spout("in", numbers(0)).Rate(200).Fields("n")
		b.Bolt("x", func() bolt.Bolt { return &reporter{setting: setting, told: told} }).Shuffle("in")
		job, ended := new(askback.Job), make(chan error, 1)
		go func() { ended <- run(t, b, append(options, askback.WithJob(job), askback.WithDrain(drain, 0))...) }()
		select {
		case stamp = <-told:
		case err := <-ended:
			t.Fatal(err)
		}
		stamp, ok := strings.CutPrefix(stamp, fmt.Sprint(setting))
		if !ok {
			t.Errorf("the bolt has another setting than %d", setting)
		}
		if setting == 2 {
			wantCause(t, job.Savepoint(t.Context(), file), "")
		}
		close(drain)
		wantCause(t, <-ended, "")
		return stamp
	}
	first := deploy(1, askback.WithDir(dir))
	resumed := deploy(2, askback.WithDir(dir))
	saved := deploy(3, askback.WithSavepoint(file))
	if resumed != first || saved != first {
		t.Errorf("Prepare got %s, after a drain %s, and from a savepoint %s", first, resumed, saved)
	}
}

// An asker emits the number of tasks of an operator or a step.
type asker struct {
	of    string
	tasks int
}

func (a *asker) Prepare(c bolt.Context) error {
	a.tasks = c.Parallel(a.of)
	return nil
}

func (a *asker) Execute(_ context.Context, _ tuple.Tuple, out bolt.Emitter) error {
	return out.Emit(a.tasks)
}

func TestParallelOfAFusedStep(t *testing.T) {
	for of, want := range map[string]int64{"typed": 3, "fused": 3, "second": 2, "none": 0} {
		h := streamtest.New(t)
		b := h.Topology().Builder()
		b.Spout("in", numbers(1)).Fields("n")
		b.Bolt("x", func() bolt.Bolt { return &asker{of: of} }).Shuffle("in").Fields("n")
		b.Bolt("chain", bolt.Chain("first", newPassing).Fields("n").Then("second", newPassing).New).
			Parallel(2).Shuffle("x").Fields("n")
		typed := stream.Map(stream.Read[int64](h.Topology(), "chain"), "typed", same).Parallel(3)
		out := streamtest.Out(h, "out", stream.Map(typed, "fused", same))
		h.Finish()
		if got := out.Values(); !slices.Equal(got, []int64{want}) {
			t.Errorf("%s has %v tasks, want %d", of, got, want)
		}
	}
}

// A holder holds numbers until its next tick.
type holder struct{ held []int64 }

func (h *holder) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	h.held = append(h.held, t.Int(0))
	return nil
}

func (h *holder) Tick(_ context.Context, _ time.Time, out bolt.Emitter) error {
	for _, n := range h.held {
		if err := out.Emit(n); err != nil {
			return err
		}
	}
	h.held = nil
	return nil
}

func TestLateValuesNameTheStepThatHeldThem(t *testing.T) {
	at := func(n int64) time.Time { return time.Unix(1e9+n, 0) }
	for name, hold := range map[string]func(*stream.Topology, stream.Stream[int64]) stream.Stream[int64]{
		"bolt": func(top *stream.Topology, _ stream.Stream[int64]) stream.Stream[int64] {
			top.Builder().Bolt("x", func() bolt.Bolt { return new(holder) }).Shuffle("time").Tick(time.Hour).Fields("n")
			return stream.Read[int64](top, "x").TimeBy(at)
		},
		"Process": func(_ *stream.Topology, in stream.Stream[int64]) stream.Stream[int64] {
			return batched("x", in).TimeBy(at)
		},
	} {
		for _, remedy := range []bool{false, true} {
			top := stream.New("habit")
			held := hold(top, stream.AssignTime(stream.From(top, "in", stream.Generate(25, same)), "time", at, 0))
			if remedy {
				held = stream.AssignTime(held, "again", at, 0)
			}
			counts := stream.Window(stream.KeyBy(held, same), stream.Tumbling(10*time.Second)).DropLate().Count("count")
			stream.ForEach(counts, "out", func(context.Context, stream.Result[int64, int64]) error { return nil })
			var mu sync.Mutex
			warnings := 0
			report, err := askback.Run(t.Context(), top, askback.OnEvent(func(e askback.Event) {
				mu.Lock()
				defer mu.Unlock()
				warnings += strings.Count(e.String(), `If "x" holds values`)
			}))
			if err != nil {
				t.Fatal(err)
			}
			late := report.Totals().Late
			if remedy != (late == 0) || warnings != min(1, int(late)) {
				t.Errorf("%s, remedy %t: %d values are late, with %d warnings", name, remedy, late, warnings)
			}
		}
	}
}

// A spout that logs ahead does not repeat its tuples, so the same chance would give new tuples the ids of old ones.
func TestSpoutThatLogsAheadGetsNewChance(t *testing.T) {
	h := streamtest.New(t)
	top := h.Topology()
	opened := map[string]bool{}
	note := func(stamp string) { opened[stamp] = true }
	source := spout.Func(func() spout.Spout { return &notingSpout{note: note} })
	top.Builder().Spout("spout", source).LogAhead(true).Fields("text")
	streamtest.Out(h, "out", stream.Read[string](top, "spout"))
	h.Settle()
	before := len(opened)
	h.Kill("spout")
	h.Finish()
	if len(opened) <= before {
		t.Errorf("Open has got %v, want new values after the kill", opened)
	}
}

// A notingSpout tells the stamp of each Open.
type notingSpout struct {
	stampSpout
	note func(stamp string)
}

func (s *notingSpout) Open(c bolt.Context) error {
	err := s.stampSpout.Open(c)
	s.note(s.own.stamp)
	return err
}
