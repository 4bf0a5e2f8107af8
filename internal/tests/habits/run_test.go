package habits_test

import (
	"context"
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func run(t *testing.T, top topology.Topology, options ...askback.Option) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err := askback.Run(ctx, top, options...)
	return err
}

// wantCause checks that an error has a text. If that is "", there must be no error.
func wantCause(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want %q", err, text)
	}
}

func numbers(n int64) spout.Source {
	return spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Emit(i) })
}

// through returns a topology in which n numbers go through the bolt "x", and what that emits.
func through(n int64, factory func() bolt.Bolt) (*topology.Builder, *topology.Node, *bolt.Collector) {
	got := bolt.NewCollector()
	b := topology.New("habit")
	b.Spout("in", numbers(n)).Fields("n")
	x := b.Bolt("x", factory).Shuffle("in").Fields("n")
	b.Bolt("out", got.New).Global("x")
	return b, x, got
}

type passing struct{}

func (passing) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Tuple(t).Emit()
}

func newPassing() bolt.Bolt { return passing{} }

// A place is the position of a spout or a reader.
type place struct{ n uint64 }

func (p *place) Position(dst []byte) []byte { return binary.AppendUvarint(dst, p.n) }

func (p *place) Seek(position []byte) error {
	p.n, _ = binary.Uvarint(position)
	return nil
}

// A counter is a spout, or with Out = func(T) a reader, that calls next with 0, 1, 2 …
type counter[Out any] struct {
	place
	next func(ctx context.Context, n uint64, out Out) error
}

func (c *counter[Out]) Next(ctx context.Context, out Out) error {
	err := c.next(ctx, c.n, out)
	if err == nil {
		c.n++
	}
	return err
}

func counting(next func(ctx context.Context, n uint64, out spout.Emitter) error) spout.Source {
	return spout.Func(func() spout.Spout { return &counter[spout.Emitter]{next: next} })
}

type readerFunc func() stream.Reader[uint64]

func (f readerFunc) New() stream.Reader[uint64] { return f() }

func reading(next func(ctx context.Context, n uint64, out func(uint64)) error) stream.Source[uint64] {
	return readerFunc(func() stream.Reader[uint64] { return &counter[func(uint64)]{next: next} })
}

type writerFunc func() stream.Writer[int64]

func (f writerFunc) New() stream.Writer[int64] { return f() }

// written returns a topology that writes n numbers to a sink.
func written(n int64, to writerFunc) (*stream.Topology, *stream.SinkStep[int64]) {
	top := stream.New("habit")
	in := stream.From(top, "in", stream.Generate(n, func(i int64) int64 { return i }))
	return top, stream.To(in, "out", to)
}

func fromSpout(source spout.Source, tasks int) *topology.Builder {
	b := topology.New("habit")
	b.Spout("in", source).Parallel(tasks).Fields("n")
	b.Bolt("out", bolt.NewCollector().New).Shuffle("in")
	return b
}

func fromReader(source stream.Source[uint64], tasks int) *stream.Topology {
	top := stream.New("habit")
	in := stream.From(top, "in", source).Parallel(tasks)
	stream.ForEach(in, "out", func(context.Context, uint64) error { return nil })
	return top
}
