package jobs

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// results runs steps with state to their end, and returns the sorted lines of each.
func results(t *testing.T, options ...askback.Option) (all []string) {
	dir, st := t.TempDir(), stream.New("results")
	in := stream.From(st, "in", stream.Generate(6000, func(i int64) lookSale { return lookSale{string(rune('a' + i*i%13)), int(i), int(i)} }).Rate(10_000))
	timed := stream.AssignTime(in, "timed", func(s lookSale) time.Time { return ten.Add(time.Duration(s.Sec) * time.Second) }, time.Minute)
	keyed, sum := stream.KeyBy(timed, func(s lookSale) string { return s.Shop }), stream.Sum(func(s lookSale) int { return s.Sum })
	into(dir, "count", keyed.Combine().Count("count").Parallel(2))
	into(dir, "hops", stream.AggregateWindow(stream.Window(keyed, stream.Hopping(time.Hour, time.Minute)).DropLate(), "hops", sum).Parallel(2))
	into(dir, "sessions", stream.AggregateWindow(stream.Window(keyed, stream.Sessions(5*time.Second)).DropLate(), "sessions", sum))
	into(dir, "join", stream.Join(keyed, keyed, stream.Between(time.Second, 5*time.Second)).DropLate().Full("join").Parallel(2))
	into(dir, "once", keyed.Deduplicate("once", time.Minute).DropLate())
	_, err := askback.Run(t.Context(), st, options...)
	must.Do(t, err)
	must.Do(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasPrefix(d.Name(), ".") {
			all = slices.AppendSeq(all, strings.Lines(string(must.Get(os.ReadFile(path)))))
		}
		return err
	}))
	return slices.Sorted(slices.Values(all))
}

func TestReadingChangesNoResult(t *testing.T) {
	suite.System(t)
	var job askback.Job
	var readers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer readers.Wait()
	defer stop()
	steps := []string{"in", "timed", "count", "hops", "sessions", "join", "once"}
	seen := make([]atomic.Int64, len(steps))
	for i, step := range steps {
		readers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
				for _, keys := range [][]string{nil, {"a", "b"}} {
					for _, err := range job.State(ctx, step, keys...) {
						if err == nil {
							seen[i].Add(1)
						}
					}
				}
			}
		})
	}
	got := results(t, askback.WithJob(&job))
	stop()
	if want := results(t); len(want) < 5000 || !slices.Equal(got, want) {
		t.Errorf("%d results with readers differ from the %d without", len(got), len(want))
	}
	for i, step := range steps {
		if seen[i].Load() == 0 {
			t.Errorf("nothing was read of %s", step)
		}
	}
}

type lookSlow struct {
	seen    *stream.State[int64, bool]
	entered *atomic.Int64
	hurry   *atomic.Bool
}

func (p *lookSlow) Open(c *stream.Context) (err error) {
	p.seen, err = stream.OpenState[int64, bool](c, "seen")
	return err
}

func (p *lookSlow) on(_ *stream.Context, i int64, _ func(int)) error {
	p.seen.Put(i, true)
	if p.entered.Add(1); !p.hurry.Load() {
		time.Sleep(100 * time.Millisecond) // the work of a tuple
	}
	return nil
}

// A frame has hundreds of these tuples, and a lookup waits for a few.
func TestLookupWithinAFrame(t *testing.T) {
	suite.System(t)
	var entered atomic.Int64
	var hurry atomic.Bool
	st := stream.New("slow")
	in := stream.FlatMap(stream.From(st, "in", stream.Slice(0)), "many", func(_ int, out func(int64)) {
		for i := range int64(1000) {
			out(i)
		}
	})
	into(t.TempDir(), "slow", stream.Process("slow", func() *lookSlow { return &lookSlow{entered: &entered, hurry: &hurry} },
		stream.OnKeyed(stream.KeyBy(in, func(i int64) int64 { return i }), (*lookSlow).on)).Isolate())
	job, _ := start(t, st)
	defer hurry.Store(true)
	until(t, func() []string { return slices.Repeat([]string{"no tuple has come"}, int(max(0, 1-entered.Load()))) })
	before := entered.Load()
	if got, waited := lookReader(job.State).lines(t.Context(), "slow 0"), entered.Load()-before; !slices.Equal(got, []string{"value seen 0 true"}) || waited > 100 {
		t.Errorf("%q after %d tuples", got, waited)
	}
}

// A listing under load has each key once. The test also prints how long lookups take.
func TestManyKeys(t *testing.T) {
	suite.System(t)
	keys, st := nightly.Pick[int64](20_000, 1_000_000), stream.New("many")
	in := stream.From(st, "in", stream.Generate(math.MaxInt64, func(i int64) int64 { return i % keys }).Rate(float64(min(5*keys, 300_000))))
	count := stream.KeyBy(in, func(i int64) int64 { return i }).Count("count").Parallel(2)
	into(t.TempDir(), "none", stream.Filter(count, "none", func(stream.Entry[int64, int64]) bool { return false }))
	job, _ := start(t, st)
	read := lookReader(job.State)
	until(t, func() (missing []string) {
		for key := keys - 20; key < keys; key++ { // some are in each task
			if got := read.lines(t.Context(), fmt.Sprint("count ", key)); len(got) != 1 || !strings.HasPrefix(got[0], "value") {
				missing = append(missing, fmt.Sprint(key, got))
			}
		}
		return missing
	})
	listed := map[string]bool{}
	for e, err := range job.State(t.Context(), "count") {
		if must.Do(t, err); listed[string(e.Key)] {
			t.Fatalf("key %s is listed twice", e.Key)
		}
		listed[string(e.Key)] = true
	}
	if int64(len(listed)) != keys {
		t.Errorf("%d keys are listed, want %d", len(listed), keys)
	}
	took := make([]time.Duration, 500)
	for i := range took {
		key, began := fmt.Sprint(rand.N(keys)), time.Now()
		got := read.lines(t.Context(), "count "+key)
		if took[i] = time.Since(began); len(got) != 1 || !strings.HasPrefix(got[0], "value results "+key+" ") {
			t.Fatalf("key %s: %q", key, got)
		}
	}
	slices.Sort(took)
	t.Logf("%d keys: a lookup takes %v, and %v at p99", keys, took[len(took)/2], took[len(took)*99/100])
}
