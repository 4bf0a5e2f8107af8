package habits_test

import (
	"context"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

const sameInstance = "its factory has returned the same"

type summing struct{ sum int64 }

func (s *summing) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	s.sum += t.Int(0)
	return out.Emit(s.sum)
}

type tallying struct{ seen map[int64]int }

func (x tallying) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	x.seen[t.Int(0)]++
	return out.Emit(len(x.seen))
}

type scaling struct{ factor int64 }

func (s *scaling) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Emit(s.factor * t.Int(0))
}

func TestFactoryThatReturnsOneBolt(t *testing.T) {
	for name, test := range map[string]struct {
		one   func() bolt.Bolt
		cause string
	}{
		"state":    {func() bolt.Bolt { return new(summing) }, sameInstance},
		"a map":    {func() bolt.Bolt { return tallying{map[int64]int{}} }, sameInstance},
		"settings": {func() bolt.Bolt { return &scaling{2} }, ""},
		"no size":  {func() bolt.Bolt { return new(passing) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			one, step := test.one(), test.one()
			b, x, _ := through(9, func() bolt.Bolt { return one })
			x.Parallel(3)
			wantCause(t, run(t, b), test.cause)
			chain := bolt.Chain("first", newPassing).Fields("n").Then("second", func() bolt.Bolt { return step })
			b, _, _ = through(9, chain.New)
			wantCause(t, run(t, b), test.cause)
		})
	}
}

type lastWriter struct{ last int64 }

func (w *lastWriter) Write(_ context.Context, v int64) error {
	w.last = v
	return nil
}

func TestTasksShareNoSpoutReaderOrWriter(t *testing.T) {
	one := new(ended[spout.Emitter])
	wantCause(t, run(t, fromSpout(spout.Func(func() spout.Spout { return one }), 2)), sameInstance)

	reader := new(ended[func(uint64)])
	wantCause(t, run(t, fromReader(readerFunc(func() stream.Reader[uint64] { return reader }), 2)), sameInstance)

	writer := new(lastWriter)
	top, sink := written(9, func() stream.Writer[int64] { return writer })
	sink.Parallel(2)
	wantCause(t, run(t, top), sameInstance)
}
