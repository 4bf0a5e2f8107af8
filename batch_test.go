package askback_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// batchSquares squares numbers, up to most in a call, and calls bug at the number 10.
type batchSquares struct {
	most    int
	bug     func(tuple.Tuple) error
	batches atomic.Int64
}

func (s *batchSquares) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if t.Int(0) == 10 && s.bug != nil {
		if err := s.bug(t); err != nil {
			return err
		}
	}
	return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
}

func (s *batchSquares) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	s.batches.Add(1)
	for err == nil && tuples.Taken() < s.most && tuples.Next() {
		err = s.Execute(ctx, tuples.Tuple(), out)
	}
	return err
}

const batchedNumbers = 5000

func (s *batchSquares) topology() (*topology.Builder, *topology.Node, *bolt.Collector) {
	b, sink := topology.New("squares"), bolt.NewCollector()
	b.Spout("numbers", spout.Generate(batchedNumbers, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	square := b.Bolt("square", func() bolt.Bolt { return struct{ bolt.FrameExecutor }{s} }).Shuffle("numbers").Fields("square")
	b.Bolt("sink", sink.New).Global("square")
	return b, square, sink
}

func failOnce(err error) func(tuple.Tuple) error {
	var failed atomic.Bool
	return func(tuple.Tuple) error {
		if failed.Swap(true) {
			return nil
		}
		return err
	}
}

func TestExecuteFrame(t *testing.T) {
	for name, c := range map[string]struct {
		declare func(*topology.Node)
		options []askback.Option
		bug     func(tuple.Tuple) error
		batched bool
	}{
		"kills":  {options: []askback.Option{faults.Kill(4, 1)}, batched: true},
		"outage": {bug: failOnce(bolt.Outage(errors.New("away"))), batched: true},
		"retry":  {declare: func(n *topology.Node) { n.Retry(1, 0) }, bug: failOnce(errors.New("not now"))},
		"drop":   {declare: func(n *topology.Node) { n.Drop() }},
		"acker":  {options: []askback.Option{askback.WithStrategy(strategy.Acker)}},
	} {
		t.Run(name, func(t *testing.T) {
			s := &batchSquares{most: 7, bug: c.bug}
			b, square, sink := s.topology()
			if c.declare != nil {
				c.declare(square)
			}
			if _, err := askback.Run(t.Context(), b, c.options...); err != nil {
				t.Fatal(err)
			}
			hasSquares(t, sink, batchedNumbers)
			if n := s.batches.Load(); (n > 0) != c.batched {
				t.Errorf("%d calls of ExecuteFrame", n)
			}
		})
	}
}

func TestExecuteFrameFails(t *testing.T) {
	const last = "{n: 10}, the last of 4 that ExecuteFrame had taken"
	for name, c := range map[string]struct {
		bolt        *batchSquares
		tuple, says string
	}{
		"error":   {&batchSquares{most: 7, bug: func(tuple.Tuple) error { return errors.New("no square") }}, last, "no square"},
		"panic":   {&batchSquares{most: 7, bug: func(tuple.Tuple) error { panic("out of order") }}, last, "out of order"},
		"field 7": {&batchSquares{most: 7, bug: func(t tuple.Tuple) error { t.Int(7); return nil }}, "{n: 10}", "no such field"},
		"the consequence of field 7": {&batchSquares{most: 7, bug: func(t tuple.Tuple) error { t.Int(7); return errors.New("zero") }},
			last + " (tuple: field #7: want one of 1, got no such field)", "zero"},
		"no tuple": {&batchSquares{}, "{n: 0}", "at least one tuple"},
	} {
		t.Run(name, func(t *testing.T) {
			b, _, _ := c.bolt.topology()
			_, err := askback.Run(t.Context(), b)
			var at *bolt.TupleError
			if !errors.As(err, &at) || at.Tuple != c.tuple || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v\nwant %q at %s", err, c.says, c.tuple)
			}
		})
	}
}
