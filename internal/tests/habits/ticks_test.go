package habits_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// A batcher holds numbers, and emits them with the time of its next tick.
type batcher struct {
	held *state.Map[int64, bool]
	each func() // follows each number that it emits; may be nil
}

func (b *batcher) Prepare(c bolt.Context) (err error) {
	b.held, err = state.Open[int64, bool](c, "held")
	return err
}

func (b *batcher) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	b.held.Put(t.Int(0), true)
	return nil
}

func (b *batcher) Tick(_ context.Context, now time.Time, out bolt.Emitter) error {
	for n := range b.held.All() {
		if err := out.Emit([]int64{n, now.UnixNano()}); err != nil {
			return err
		}
		b.held.Delete(n)
		if b.each != nil {
			b.each()
		}
	}
	return nil
}

// A finishing emits one more number at the end.
type finishing struct{ passing }

func (finishing) Finish(_ context.Context, out bolt.Emitter) error { return out.Emit(-1) }

func TestLastBatchOfAChainHasWhatFinishEmits(t *testing.T) {
	chain := bolt.Chain("first", func() bolt.Bolt { return finishing{} }).Fields("n").
		Then("second", func() bolt.Bolt { return new(batcher) })
	b, x, got := through(25, chain.New)
	x.Tick(time.Hour)
	if err := run(t, b); err != nil || got.Len() != 26 {
		t.Errorf("%d of 26 numbers arrive; %v", got.Len(), err)
	}
}

// The batch is so large that a part of it has left when the task is killed. The replay must have the same time.
func TestLastBatchArrivesOnceAfterAKill(t *testing.T) {
	const n = 400_000
	var control *faults.Controller
	var emitted atomic.Int64
	b, x, got := through(n, func() bolt.Bolt {
		return &batcher{each: func() {
			if emitted.Add(1) == n-1 {
				control.Kill(msgid.Alias{Operator: "x"})
			}
		}}
	})
	x.Tick(time.Hour)
	wantCause(t, run(t, b, faults.Control(func(c *faults.Controller) { control = c })), "")
	seen := map[any]bool{}
	for _, row := range got.Rows() {
		seen[row[0].([]any)[0]] = true
	}
	if got.Len() != n || len(seen) != n || emitted.Load() <= n {
		t.Errorf("%d tuples with %d of %d numbers arrive, and %d were emitted", got.Len(), len(seen), n, emitted.Load())
	}
}

type batchWriter struct {
	held    int64 `askback:"transient"`
	flushed *atomic.Int64
}

func (w *batchWriter) Write(context.Context, int64) error {
	w.held++
	return nil
}

func (w *batchWriter) Tick(context.Context, time.Time, bolt.Emitter) error {
	w.flushed.Add(w.held)
	w.held = 0
	return nil
}

func TestLastBatchOfAWriter(t *testing.T) {
	var flushed atomic.Int64
	top, sink := written(25, func() stream.Writer[int64] { return &batchWriter{flushed: &flushed} })
	sink.Tick(time.Hour)
	if err := run(t, top); err != nil || flushed.Load() != 25 {
		t.Errorf("%d of 25 numbers are written; %v", flushed.Load(), err)
	}
}

// A batchProcessor holds numbers until its next tick.
type batchProcessor struct{ held []int64 }

func (p *batchProcessor) take(_ *stream.Context, n int64, _ func(int64)) error {
	p.held = append(p.held, n)
	return nil
}

func (p *batchProcessor) tick(_ *stream.Context, _ time.Time, out func(int64)) error {
	for _, n := range p.held {
		out(n)
	}
	p.held = nil
	return nil
}

func batched(name string, in stream.Stream[int64]) stream.Stream[int64] {
	return stream.Process(name, func() *batchProcessor { return new(batchProcessor) },
		stream.On(in, (*batchProcessor).take), stream.OnTick(time.Hour, (*batchProcessor).tick))
}

func TestLastBatchOfAProcess(t *testing.T) {
	timed := func(name string, in stream.Stream[int64]) stream.Stream[int64] {
		return stream.AssignTime(in, name, func(n int64) time.Time { return time.Unix(1e9+n, 0) }, 0)
	}
	counted := func(in stream.Stream[int64]) stream.Stream[int64] {
		counts := stream.Window(stream.KeyBy(in, same), stream.Tumbling(time.Hour)).DropLate().Count("count")
		return stream.Map(counts, "key", func(r stream.Result[int64, int64]) int64 { return r.Key })
	}
	for name, declare := range map[string]func(stream.Stream[int64]) stream.Stream[int64]{
		"two in a row": func(in stream.Stream[int64]) stream.Stream[int64] { return batched("b", batched("a", in)) },
		"by processing time": func(in stream.Stream[int64]) stream.Stream[int64] {
			return batched("a", in.ByProcessingTime())
		},
		"before a window": func(in stream.Stream[int64]) stream.Stream[int64] {
			return counted(timed("time", batched("a", in)))
		},
		"with event time, before a window": func(in stream.Stream[int64]) stream.Stream[int64] {
			return counted(timed("again", batched("a", timed("time", in))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			top, x := stream.New("habit"), new(table)
			stream.To(declare(stream.From(top, "in", stream.Generate(25, same))), "out", x)
			if err := run(t, top); err != nil || x.writes != 25 {
				t.Errorf("%d of 25 numbers are written; %v", x.writes, err)
			}
		})
	}
}
