package bench

import (
	"context"
	"maps"
	"math/rand/v2"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const (
	keys      = 1_000_000
	draws     = 1 << 22
	skew      = 1.1
	testDraws = 1 << 12
)

// keyed counts tuples by a skewed key.
func keyed(s *Spec, restores bool) (*job, error) {
	j, table, results := keyJob(s, restores)
	b := topology.New("keyed")
	b.Spout("source", j.feed(func(n int64, out spout.Emitter) error {
		return out.Row().Int(table.of(n)).Int(n).Emit()
	})).Parallel(s.Parallel).Fields("key", "n")
	b.Bolt("sum", func() bolt.Bolt { return &keySink{sink: sink{m: j.meter}, results: results} }).
		Parallel(s.Parallel).GroupBy("source", "key")
	j.topology = b
	return j, nil
}

// keyedTyped is keyed in package stream. Its counts are known at the end only, so the sources count the tuples.
func keyedTyped(s *Spec, restores bool) (*job, error) {
	j, table, results := keyJob(s, restores)
	j.filters, results[0] = true, map[int64]int64{}
	type event struct{ Key, N int64 }
	t := stream.New("keyed")
	events := stream.From(t, "source", feedOf[event]{j.meter, func(n int64, out func(event)) { out(event{table.of(n), n}) }}).Parallel(s.Parallel)
	sums := stream.KeyBy(events, func(e event) int64 { return e.Key }).Count("sum")
	stream.To(sums.Global(), "total", sinkFunc[stream.Entry[int64, int64]](func(e stream.Entry[int64, int64]) error {
		results[0][e.Key] = e.Value
		return nil
	}))
	j.topology = t.Builder()
	return j, nil
}

// A keyTable has the key of each number. Its length is a power of two.
type keyTable []uint32

func (t keyTable) of(n int64) int64 { return int64(t[n&int64(len(t)-1)]) }

// keyJob begins a job whose results, by task, are compared with the keys that its sources have emitted.
func keyJob(s *Spec, restores bool) (j *job, table keyTable, results []map[int64]int64) {
	j, table, results = numbered(s, restores, s.Parallel, s.Parallel), zipf(s.Seed, s.draws()), make([]map[int64]int64, s.Parallel)
	j.sink = "sum"
	j.check = func(*Resume) (verdict, error) {
		want := map[int64]int64{}
		for n := range j.numbers {
			want[table.of(n)]++
		}
		return compare(merged(results), want), nil
	}
	return j, table, results
}

// draws is how many keys the table has: drawing one takes longer than all that the runtime does with it.
func (s *Spec) draws() int {
	if s.Small {
		return testDraws
	}
	return draws
}

// zipf draws keys, the same for the same seed.
func zipf(seed uint64, n int) []uint32 {
	z := rand.NewZipf(rand.New(rand.NewPCG(seed, 0)), skew, 1, keys-1)
	table := make([]uint32, n)
	for i := range table {
		table[i] = uint32(z.Uint64())
	}
	return table
}

// A keySink counts by key.
type keySink struct {
	sink
	batch   []int64
	sums    *state.Map[int64, int64]
	results []map[int64]int64
	task    int
}

func (k *keySink) Prepare(ctx bolt.Context) (err error) {
	k.task = ctx.Task().Alias.Index
	if err := k.sink.Prepare(ctx); err != nil {
		return err
	}
	k.sums, err = state.Open[int64, int64](ctx, "sums")
	return err
}

func (k *keySink) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	*k.sums.Entry(t.Int(0))++
	k.tick()
	if n := t.Int(1); k.m.sampled(n) {
		k.time(n)
	}
	return nil
}

func (k *keySink) ExecuteFrame(_ context.Context, tuples *tuple.Batch, _ bolt.Emitter) error {
	tuples.Take(batchSize)
	k.batch = tuples.AppendInts(k.batch[:0], 1)
	for _, n := range k.batch {
		if k.m.sampled(n) {
			k.time(n)
		}
	}
	k.batch = tuples.AppendInts(k.batch[:0], 0)
	for _, sum := range k.sums.EntryEach(k.batch) {
		*sum++
	}
	k.ticks(len(k.batch))
	return nil
}

// Finish hands the sums over.
func (k *keySink) Finish(ctx context.Context, out bolt.Emitter) error {
	k.results[k.task] = maps.Collect(k.sums.All())
	return k.sink.Finish(ctx, out)
}
