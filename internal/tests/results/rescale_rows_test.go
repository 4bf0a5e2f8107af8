package results

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const (
	rescaleNumbers = 30_000
	remainders     = 7
)

// A summing bolt sums numbers by their remainder. It emits the sums, and how many numbers it has had, at the end.
type summing struct {
	sums *state.Map[int32, int64]
	had  int64
}

func (b *summing) Prepare(ctx bolt.Context) (err error) {
	if b.sums, err = state.Open[int32, int64](ctx, "sums"); err == nil && ctx.Task().Alias.Index == 0 {
		*b.sums.Entry(-1) += 5
	}
	return err
}

func (b *summing) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	*b.sums.Entry(int32(t.Int(1))) += t.Int(0)
	b.had++
	return nil
}

func (b *summing) Snapshot() ([]byte, error) { return strconv.AppendInt(nil, b.had, 10), nil }

func (b *summing) Restore(data []byte) (err error) {
	b.had, err = strconv.ParseInt(string(data), 10, 64)
	return err
}

func (b *summing) Finish(_ context.Context, out bolt.Emitter) error {
	for key, sum := range b.sums.All() {
		if err := out.Emit(fmt.Sprint("sum ", key), sum); err != nil {
			return err
		}
	}
	return out.Emit("had", b.had)
}

// A rescaleTally is a program of rows, with the log and the results of all its versions.
type rescaleTally struct {
	t   *testing.T
	dir string

	mu      sync.Mutex
	results map[string]int64 // by their text and message id
}

// An edition is a version of that program.
type edition struct {
	sources, checks, sums int
	chained, repeated     bool
	name, semantics       string // of the step that sums
}

func (y *rescaleTally) run(e edition, upTo int64, options ...askback.Option) (*askback.Report, error) {
	drain := make(chan struct{})
	stop := sync.OnceFunc(func() { close(drain) })
	var source spout.Source = spout.Generate(rescaleNumbers, func(i int64, out spout.Emitter) error {
		if i >= upTo {
			stop()
			return spout.ErrIdle
		}
		return out.Emit(i)
	})
	if e.repeated {
		source = spout.Repeat(source, 1)
	}
	keyed := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Emit(t.Int(0), t.Int(0)%remainders)
	})
	b := topology.New("tally")
	b.Spout("numbers", spout.Through(spout.Gate(source, func(spout.Spout, int) bool { return false })).Fields("n").Then("key", keyed)).
		Parallel(e.sources).Fields("n", "key")
	b.Bolt("check", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0)%1000 == 1 {
			return errors.New("it is not wanted")
		}
		return out.Emit(t.Int(0), t.Int(1))
	})).Parallel(e.checks).Shuffle("numbers").Fields("n", "key").Drop()
	name, sum := e.name, func() bolt.Bolt { return new(summing) }
	if e.chained {
		name, sum = "chain", bolt.Chain("again", keyed).Fields("n", "key").Then(e.name, sum).New
	}
	b.Bolt(name, sum).Parallel(e.sums).GroupBy("check", "key").Fields("what", "n").Semantics(e.semantics)
	b.Bolt("out", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
		y.mu.Lock()
		defer y.mu.Unlock()
		y.results[fmt.Sprint(t.String(0), "@", t.ID())] = t.Int(1)
		return nil
	})).Shuffle(name)
	return askback.Run(y.t.Context(), b, append(options, askback.WithDir(y.dir), askback.WithDrain(drain, time.Minute))...)
}

func TestOperatorsOfRows(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	y := &rescaleTally{t: t, dir: t.TempDir(), results: map[string]int64{}}
	moves := func(e edition, upTo int64, options ...askback.Option) *askback.Report {
		t.Helper()
		report, err := y.run(e, upTo, options...)
		if must.Do(t, err); !report.Moved {
			t.Fatalf("%+v has not moved the state", e)
		}
		return report
	}
	refused := func(e edition, says ...string) {
		t.Helper()
		_, err := y.run(e, 0)
		for _, text := range says {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Fatalf("%+v: %v, want %q", e, err, text)
			}
		}
	}
	must.Get(y.run(edition{sources: 2, checks: 1, sums: 2, name: "sum"}, 3000))
	moves(edition{sources: 3, checks: 4, sums: 2, name: "sum", chained: true}, 6000)
	refused(edition{sources: 3, checks: 4, sums: 3, name: "sum", chained: true}, `"sum"`, "cannot go from 2 to 3 tasks")
	refused(edition{sources: 1, checks: 4, sums: 2, name: "sum", semantics: "other"}, `"sum"`, "Semantics")
	refused(edition{sources: 1, checks: 4, sums: 2, name: "sum", repeated: true}, `"numbers"`)
	last := edition{sources: 1, checks: 2, sums: 2, name: "total"}
	moves(last, 9000, askback.WithRenameState("sum", "total"))
	report, err := y.run(last, rescaleNumbers, faults.Kill(3, seed))
	must.Do(t, err)

	got, want := map[string]int64{}, map[string]int64{"sum -1": 5}
	for id, n := range y.results {
		what, _, _ := strings.Cut(id, "@")
		got[what] += n
	}
	for n := range int64(rescaleNumbers) {
		if n%1000 != 1 {
			want[fmt.Sprint("sum ", n%remainders)] += n
			want["had"]++
		}
	}
	if dropped := report.Totals().Dropped; !maps.Equal(got, want) || dropped != rescaleNumbers/1000 {
		t.Errorf("%v and %d dropped, want %v and %d", got, dropped, want, rescaleNumbers/1000)
	}
}

// One source has ended while another goes on.
func TestStepBehindAnEndedSource(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var read, results atomic.Int64
	run := func(tasks int, options ...askback.Option) error {
		drain := make(chan struct{})
		b := topology.New("ended")
		b.Spout("endless", spout.Generate(0, func(int64, spout.Emitter) error { return spout.ErrIdle })).Fields("n")
		b.Spout("table", spout.Generate(10, func(i int64, out spout.Emitter) error {
			read.Add(1)
			return out.Emit(i, 0)
		})).Parallel(tasks).Fields("n", "key")
		b.Bolt("sum", func() bolt.Bolt { return new(summing) }).Global("table").Fields("what", "n")
		b.Bolt("out", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
			if t.String(0) == "had" {
				if results.Add(1); t.Int(1) == 10 || tasks > 1 {
					close(drain)
				}
			}
			return nil
		})).Shuffle("sum").Shuffle("endless")
		_, err := askback.Run(t.Context(), b, append(options, askback.WithDir(dir), askback.WithDrain(drain, time.Minute))...)
		return err
	}
	must.Do(t, run(1))
	if err := run(3); err == nil || !strings.Contains(err.Error(), "--drop-state sum") || results.Load() != 1 {
		t.Fatalf("%d results: %v", results.Load(), err)
	}
	if must.Do(t, run(3, askback.WithDropState("sum"))); read.Load() != 10 {
		t.Errorf("%d of 10 rows were read", read.Load())
	}
}
