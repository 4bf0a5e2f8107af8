package scenario

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// rows has spouts and bolts: maps of package state, a Snapshotter, a chain, the groupings that keep
// state, a nondeterministic bolt, and dropped tuples.
var rows = Scenario{Shape: "rows", Build: buildRows, Got: Published, Want: wantRows, Dropped: Size / 100, Increments: true}

func buildRows(e *Env) topology.Topology {
	read := func(source string) func() bolt.Bolt {
		return bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
			e.Read(source, t.Int(0))
			return out.Row().Int(t.Int(0)).Emit()
		})
	}
	generated := spout.Generate(e.Size, func(n int64, out spout.Emitter) error {
		e.Read("generated", n)
		e.Read("generated", n) // twice, so that its two tasks keep pace with the slice
		return out.Row().Int(n).Emit()
	})
	picky := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0)%100 == 7 {
			return errors.New("unlucky number")
		}
		return out.Row().Int(t.Int(0)).Emit()
	})
	newTotal := func() bolt.Bolt { return new(total) }
	slice := spout.Slice(numbers(eventsOf(e.Size))...)

	b := topology.New("rows")
	b.Spout("generated", e.pausingSpout(generated)).Parallel(2).Fields("n")
	b.Spout("slice", spout.Through(e.pausingSpout(slice)).Fields("n").Then("read", read("slice"))).Fields("n")
	b.Bolt("picky", picky).Parallel(2).Shuffle("generated").Drop().Fields("n")
	b.Bolt("partial", func() bolt.Bolt { return new(passer) }).Parallel(2).PartialKey("slice", "n").Fields("n")
	b.Bolt("tally", func() bolt.Bolt { return new(tally) }).Global("picky").Global("partial").Tick(50 * time.Millisecond).Fields("line")
	b.Bolt("chain", bolt.Chain("pass", func() bolt.Bolt { return new(passer) }).Fields("n").Then("add", newTotal).New).
		Global("picky").Fields("line")
	b.Bolt("logged", newTotal).All("slice").Nondeterministic(topology.PerFrame).Fields("line")
	b.Bolt("out", files.Bolt(e.out("lines"))).Global("tally").Global("chain").Global("logged")
	return b
}

// A passer passes numbers on.
type passer struct{}

func (*passer) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Int(t.Int(0)).Emit()
}

// A total adds numbers, and keeps the sum in a snapshot of its own.
type total struct{ sum int64 }

func (s *total) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	s.sum += t.Int(0)
	return nil
}

func (s *total) Finish(_ context.Context, out bolt.Emitter) error {
	return out.Row().String(line("total", s.sum)).Emit()
}

func (s *total) Snapshot() ([]byte, error) { return s.MarshalBinary() }
func (s *total) Restore(data []byte) error { return s.UnmarshalBinary(data) }

func (s *total) MarshalBinary() ([]byte, error) { return strconv.AppendInt(nil, s.sum, 10), nil }

func (s *total) UnmarshalBinary(data []byte) (err error) {
	s.sum, err = strconv.ParseInt(string(data), 10, 64)
	return err
}

// A tally has maps with keys of both kinds, values that encode themselves, and deleted keys.
type tally struct {
	counts *state.Map[string, int64]
	sums   *state.Map[int64, total]
	single *state.Map[uint32, bool] // numbers that came from one input only
}

func (y *tally) Prepare(c bolt.Context) (err error) {
	if y.counts, err = state.Open[string, int64](c, "counts"); err != nil {
		return err
	}
	if y.sums, err = state.Open[int64, total](c, "sums"); err != nil {
		return err
	}
	y.single, err = state.Open[uint32, bool](c, "single")
	return err
}

func (y *tally) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	n := t.Int(0)
	*y.counts.Entry(wordOf(n))++
	y.sums.Entry(n%7 - 3).sum += n
	if !y.single.Delete(uint32(n)) {
		y.single.Put(uint32(n), true)
	}
	return nil
}

// Tick has no work. Its calls are recorded all the same.
func (*tally) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }

func (y *tally) Finish(_ context.Context, out bolt.Emitter) (err error) {
	emit := func(values ...any) { err = errors.Join(err, out.Row().String(line(values...)).Emit()) }
	for word, n := range y.counts.All() {
		emit(word, n)
	}
	for key, s := range y.sums.All() {
		emit("sum", key, s.sum)
	}
	for n := range y.single.All() {
		emit("single", n)
	}
	return err
}

func wordOf(n int64) string { return fmt.Sprint("a-word-of-some-length-", n%3000) }

func wantRows(size int64) (want []string) {
	counts, sums := map[string]int64{}, map[int64]int64{}
	var all, lucky int64
	for n := range size {
		times := int64(2)
		if all += n; n%100 == 7 {
			times, want = 1, append(want, line("single", n))
		} else {
			lucky += n
		}
		counts[wordOf(n)] += times
		sums[n%7-3] += times * n
	}
	for word, n := range counts {
		want = append(want, line(word, n))
	}
	for key, s := range sums {
		want = append(want, line("sum", key, s))
	}
	return append(want, line("total", all), line("total", lucky))
}
