package jobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// flushed emits the numbers below n on "data", and a tuple of other fields on "flush" after each hundred.
func flushed(b *topology.Builder, n int64) *topology.Node {
	return b.Spout("in", spout.Generate(n, func(i int64, out spout.Emitter) error {
		if err := out.On("data").Emit(i); err != nil || i%100 != 99 {
			return err
		}
		return out.On("flush").Emit("flush", i)
	})).Stream("data", "i").Stream("flush", "word", "last")
}

// A flusher counts the tuples on "data", and emits their count at each flush.
type flusher struct {
	counts *state.Map[string, int64]
	fails  bool
}

func (f *flusher) Prepare(ctx bolt.Context) (err error) {
	f.counts, err = state.Open[string, int64](ctx, "counts")
	return err
}

func (f *flusher) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if f.fails {
		return errors.New("a bad row")
	}
	n, _ := f.counts.Get("n")
	if t.Stream() == "data" {
		f.counts.Put("n", n+1)
		return nil
	}
	f.counts.Put("n", 0)
	return out.Emit(t.Field("last").Int(), n)
}

// framedFlusher takes batches, each of which must be of one stream.
type framedFlusher struct{ *flusher }

func (f framedFlusher) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) error {
	if tuples.Tuple().Stream() == "data" {
		*f.counts.At([]byte("n")) += int64(tuples.Take(64))
		return nil
	}
	tuples.Next()
	return f.Execute(ctx, tuples.Tuple(), out)
}

// wantBatches checks that each flush has closed exactly its hundred tuples, over all tasks.
func wantBatches(t *testing.T, got *bolt.Collector, n int64) {
	t.Helper()
	sizes := map[any]int64{}
	for _, row := range got.Rows() {
		sizes[row[0]] += row[1].(int64)
	}
	for last := int64(99); last < n; last += 100 {
		if sizes[last] != 100 {
			t.Fatalf("the flush after %d has closed %d tuples, want 100", last, sizes[last])
		}
	}
}

func TestStreamsKeepTheirOrderUnderKills(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	for name, read := range map[string]func(*topology.Builder) *topology.Node{
		"data first": func(b *topology.Builder) *topology.Node {
			return b.Bolt("batch", func() bolt.Bolt { return new(flusher) }).Shuffle("in:data").All("in:flush")
		},
		"flush first, in frames": func(b *topology.Builder) *topology.Node {
			framed := func() bolt.Bolt { return framedFlusher{new(flusher)} }
			return b.Bolt("batch", framed).All("in:flush").GroupBy("in:data", "i")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const n = 30_000
			b, got := topology.New("order"), bolt.NewCollector()
			flushed(b, n).Rate(30_000)
			read(b).Parallel(3).Fields("last", "n")
			b.Bolt("out", got.New).Global("batch")
			if _, err := askback.Run(t.Context(), b, faults.Kill(6, seed)); err != nil {
				t.Fatal(err)
			}
			wantBatches(t, got, n)
		})
	}
}

// The tuples that wait for a failed bolt move to a plan with more tasks before it.
func TestStreamsKeepTheirOrderInFlight(t *testing.T) {
	const n = 3000
	dir, got := t.TempDir(), bolt.NewCollector()
	program := func(fails bool) *topology.Builder {
		b := topology.New("order")
		flushed(b, n)
		batch := func() bolt.Bolt { return &flusher{fails: fails} }
		b.Bolt("batch", batch).Shuffle("in:data").All("in:flush").Fields("last", "n")
		if !fails {
			b.Bolt("out", got.New).Global("batch")
		}
		return b
	}
	if _, err := askback.Run(t.Context(), program(true), askback.WithDir(dir)); !strings.Contains(fmt.Sprint(err), "a bad row") {
		t.Fatal(err)
	}
	if _, err := askback.Run(t.Context(), program(false), askback.WithDir(dir)); err != nil {
		t.Fatal(err)
	}
	wantBatches(t, got, n)
}

// Two outputs of one task are merged in another, and written in the order of the source.
func TestMergedOutputsKeepTheirOrder(t *testing.T) {
	const n = 20_000
	top := stream.New("order")
	in := stream.From(top, "in", stream.Generate(n, func(i int64) int64 { return i }))
	few := stream.Filter(in, "few", func(i int64) bool { return i%7 == 0 })
	most := stream.Filter(in, "most", func(i int64) bool { return i%7 != 0 })
	var got []int64
	stream.ForEach(stream.Merge(few, most).Global(), "out", func(_ context.Context, i int64) error {
		got = append(got, i)
		return nil
	}).Isolate()
	if _, err := askback.Run(t.Context(), top); err != nil {
		t.Fatal(err)
	}
	if len(got) != n || !slices.IsSorted(got) {
		t.Errorf("%d of %d values have come, and begin with %v", len(got), n, got[:min(20, len(got))])
	}
}

func TestGivenUpTupleHasTheFieldsOfItsStream(t *testing.T) {
	b := topology.New("order")
	flushed(b, 100)
	b.Bolt("picky", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
		if t.Stream() == "flush" {
			return errors.New("no flush")
		}
		return nil
	})).Shuffle("in:data").All("in:flush").Drop()
	var lost []string
	note := askback.OnLost(func(g askback.GivenUp) { lost = append(lost, fmt.Sprint(g.ID, " ", g.Tuple.Summary(80))) })
	if _, err := askback.Run(t.Context(), b, note); err != nil {
		t.Fatal(err)
	}
	if want := []string{`in.0:data>picky.0#101 {word: "flush", last: 99}`}; !slices.Equal(lost, want) {
		t.Errorf("gave up %q, want %q", lost, want)
	}
}

// A dealer names the task of each tuple, which the reader passes on beside its own index.
type dealer struct{ readers, index int }

func (d *dealer) Prepare(ctx bolt.Context) error {
	d.readers, d.index = ctx.Parallel("direct"), ctx.Task().Alias.Index
	return nil
}

func (d *dealer) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Int(t.Int(0)).Int(int64(d.index)).To(int(t.Int(0)) % d.readers).Emit()
}

func TestDirectAndMulticast(t *testing.T) {
	b, direct, some := topology.New("targets"), bolt.NewCollector(), bolt.NewCollector()
	deal := func() bolt.Bolt { return new(dealer) }
	b.Spout("in", spout.Slice(0, 1, 2, 3, 4, 5)).Fields("i")
	b.Bolt("deal", deal).Shuffle("in").Fields("i", "task")
	b.Bolt("direct", deal).Parallel(3).Direct("deal").Fields("i", "task")
	b.Bolt("some", deal).Parallel(3).Fields("i", "task").
		Multicast("in", "bits", func(dst []int, row *tuple.Row, n int) []int {
			for task := range n {
				if row.Encoded()[1]>>task&1 != 0 {
					dst = append(dst, task)
				}
			}
			return dst
		})
	b.Bolt("a", direct.New).Global("direct")
	b.Bolt("b", some.New).Global("some")
	if _, err := askback.Run(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	for got, want := range map[*bolt.Collector]string{
		direct: "[[0 0] [1 1] [2 2] [3 0] [4 1] [5 2]]",
		some:   "[[1 0] [2 1] [3 0] [3 1] [4 2] [5 0] [5 2]]",
	} {
		var rows []string
		for _, row := range got.Rows() {
			rows = append(rows, fmt.Sprint(row))
		}
		if slices.Sort(rows); fmt.Sprint(rows) != want {
			t.Errorf("the tuples and their tasks are %v, want %v", rows, want)
		}
	}
}

// A busy machine may make a spout slower than its rate, but never faster.
func TestRateHoldsASpoutBack(t *testing.T) {
	const n, rate = 600, 1000
	var mu sync.Mutex
	ids, began := map[msgid.ID]bool{}, time.Now()
	b := topology.New("rate")
	flushed(b, n).Parallel(2).Rate(rate)
	b.Bolt("see", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
		mu.Lock()
		defer mu.Unlock()
		ids[t.ID()] = true
		if allowed := time.Since(began).Seconds()*rate + 10; float64(len(ids)) > allowed {
			return fmt.Errorf("%d tuples have come, and the rate allows %.0f", len(ids), allowed)
		}
		return nil
	})).Shuffle("in:data")
	if _, err := askback.Run(t.Context(), b); err != nil || len(ids) != n {
		t.Errorf("%d of %d tuples have come; %v", len(ids), n, err)
	}
}
