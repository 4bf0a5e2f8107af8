package habits_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A stub is a counter whose position is always empty.
type stub[Out any] struct{ counter[Out] }

func (*stub[Out]) Position(dst []byte) []byte { return dst }
func (*stub[Out]) Seek([]byte) error          { return nil }

// perRun is how many values a stub emits between two drains.
const perRun = 10

// runTwice drains a topology and runs it again. The value of each call of its source goes through emit.
func runTwice(t *testing.T, build func(emit func(n uint64, out func(uint64)) error) topology.Topology) (err error) {
	dir := t.TempDir()
	for round := range 2 {
		drain := make(chan struct{})
		top := build(func(n uint64, out func(uint64)) error {
			if n == perRun {
				return spout.ErrIdle
			}
			if out(n); n == perRun-1 {
				close(drain)
			}
			return nil
		})
		if err = run(t, top, askback.WithDir(dir), askback.WithDrain(drain, 0)); round == 0 {
			wantCause(t, err, "")
		}
	}
	return err
}

func TestSpoutWithoutAPositionDoesNotBeginAgain(t *testing.T) {
	var live atomic.Uint64
	for name, c := range map[string]struct {
		value    func(n uint64) uint64
		logAhead bool
		cause    string
	}{
		"counts":                {func(uint64) uint64 { return 7 }, false, "lost what it counts"},
		"begins again":          {func(n uint64) uint64 { return n }, true, "begun its input again"},
		"live":                  {func(uint64) uint64 { return live.Add(1) }, true, ""},
		"live, with few values": {func(n uint64) uint64 { return n % 2 }, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantCause(t, runTwice(t, func(emit func(uint64, func(uint64)) error) topology.Topology {
				next := func(_ context.Context, n uint64, out spout.Emitter) error {
					return emit(n, func(n uint64) { _ = out.Emit(c.value(n)) })
				}
				source := spout.Func(func() spout.Spout {
					return &stub[spout.Emitter]{counter[spout.Emitter]{next: next}}
				})
				b := topology.New("habit")
				b.Spout("in", source).LogAhead(c.logAhead).Fields("n")
				b.Bolt("out", bolt.NewCollector().New).Shuffle("in")
				return b
			}), c.cause)
		})
	}
}

func TestReaderWithoutAPositionDoesNotBeginAgain(t *testing.T) {
	wantCause(t, runTwice(t, func(emit func(uint64, func(uint64)) error) topology.Topology {
		next := func(_ context.Context, n uint64, out func(uint64)) error { return emit(n, out) }
		return fromReader(readerFunc(func() stream.Reader[uint64] {
			return &stub[func(uint64)]{counter[func(uint64)]{next: next}}
		}), 1)
	}), "since its Position stays the same")
}

// The spout is killed when its target has the first tuple, and emits another one then.
func TestRemediesForASpoutThatDoesNotRepeat(t *testing.T) {
	try := func(value func(n uint64) uint64, logAhead bool) error {
		var control atomic.Pointer[faults.Controller]
		var incarnations atomic.Int64
		next := func(_ context.Context, n uint64, out spout.Emitter) error {
			switch {
			case n == 0:
				return out.Emit(value(n))
			case incarnations.Load() > 1:
				return io.EOF
			}
			return spout.ErrIdle
		}
		b := topology.New("habit")
		b.Spout("in", spout.Func(func() spout.Spout {
			incarnations.Add(1)
			return &counter[spout.Emitter]{next: next}
		})).LogAhead(logAhead).Fields("n")
		b.Bolt("out", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
			control.Load().Kill(msgid.Alias{Operator: "in"})
			return nil
		})).Shuffle("in")
		return run(t, b, faults.Control(control.Store), askback.WithSnapshotEvery(time.Hour))
	}
	var calls atomic.Uint64
	changing := func(uint64) uint64 { return calls.Add(1) }
	var err error
	for calls.Load() < 2 && err == nil { // a snapshot before the kill leaves nothing to emit again
		calls.Store(0)
		err = try(changing, false)
	}
	wantCause(t, err, "keep all its state in Position and Seek")
	wantCause(t, err, "declare LogAhead(true)")
	if !errors.Is(err, askback.ErrNondeterministic) || strings.Contains(err.Error(), "Nondeterministic") {
		t.Errorf("the error is %v, want ErrNondeterministic without the remedy for bolts", err)
	}
	wantCause(t, try(func(n uint64) uint64 { return n }, false), "")
	wantCause(t, try(changing, true), "")
}
