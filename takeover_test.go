package askback_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A watcher is a sink that calls functions.
type watcher[T any] struct {
	write  func(context.Context, T) error
	stored func() // after a snapshot that covers a value
	seen   bool
}

func (w watcher[T]) New() stream.Writer[T]    { return &w }
func (*watcher[T]) Snapshot() ([]byte, error) { return nil, nil }
func (*watcher[T]) Restore([]byte) error      { return nil }

func (w *watcher[T]) Write(ctx context.Context, v T) error {
	if w.seen = true; w.write == nil {
		return nil
	}
	return w.write(ctx, v)
}

func (w *watcher[T]) Commit() error {
	if w.seen && w.stored != nil {
		w.stored()
	}
	return nil
}

// watched sends values without end to a sink.
func watched[T any](value func(int64) T, sink watcher[T]) *stream.Topology {
	st := stream.New("watched")
	stream.To(stream.From(st, "in", stream.Generate(0, value).Rate(20_000)), "out", sink)
	return st
}

type (
	fromTo struct{ From, To int64 }
	toFrom struct{ To, From int64 }
	longer struct{ Via, From, To int64 }
)

func firstTrip(i int64) fromTo { return fromTo{From: i, To: -i} }

// calledWith is what package cli tells of a program's arguments.
func calledWith(arguments string) askback.Option {
	return inject.Option(func(f *inject.Faults) { f.Arguments = arguments }).(askback.Option)
}

func drainNow() askback.Option {
	now := make(chan struct{})
	close(now)
	return askback.WithDrain(now, time.Minute)
}

// underWay returns a log whose source has stored tuples that the sink has yet to get.
func underWay(t *testing.T) askback.Option {
	dir := askback.WithDir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var made atomic.Int64
	stuck := watcher[fromTo]{write: func(ctx context.Context, _ fromTo) error { <-ctx.Done(); return ctx.Err() }}
	_, err := askback.Run(ctx, watched(func(i int64) fromTo { made.Add(1); return firstTrip(i) }, stuck), dir, askback.WithSnapshotEvery(10*time.Millisecond),
		askback.OnProgress(func(p askback.Progress) {
			// The first snapshot may be empty. A source without credit takes no more.
			if n := p.Tasks[0].Counts.Snapshots; n >= 2 && made.Load() > 0 || n == 1 && made.Load() > 50_000 {
				cancel()
			}
		}))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return dir
}

// toRepeat returns a log whose sink has stored tuples that the source has to emit again.
func toRepeat(t *testing.T) askback.Option {
	for range 50 {
		dir := askback.WithDir(t.TempDir())
		ctx, cancel := context.WithCancel(t.Context())
		report, err := askback.Run(ctx, watched(firstTrip, watcher[fromTo]{stored: cancel}), dir, askback.WithSnapshotEvery(10*time.Millisecond))
		if cancel(); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		// The same program with another function tells whether it is such a log.
		_, err = askback.Run(t.Context(), watched(func(int64) fromTo { return fromTo{To: 1} }, watcher[fromTo]{}), dir, drainNow())
		if errors.Is(err, askback.ErrNondeterministic) {
			if strings.Contains(err.Error(), "this program differs") || !strings.Contains(err.Error(), "If instead the program") {
				t.Errorf("the same executable and arguments: %v", err)
			}
			return dir
		}
		t.Logf("the source had %d snapshots: %v", report.Tasks[0].Counts.Snapshots, err)
	}
	t.Fatal("the source was never behind")
	return nil
}

// differs expects the error of a changed program.
func differs(t *testing.T, err error, why string) {
	t.Helper()
	if !errors.Is(err, askback.ErrNondeterministic) {
		t.Fatalf("%v, want ErrNondeterministic", err)
	}
	for _, want := range []string{"this program differs from the one that wrote the log", why, "--drain"} {
		if text := err.Error(); !strings.Contains(text, want) || strings.Contains(text, "clock") || strings.Contains(text, "determinis") {
			t.Errorf("%v\nwant %q, and no advice for operators that are not deterministic", err, want)
		}
	}
}

// goesOn runs a program until its sink gets a value, and returns that.
func goesOn[T any](t *testing.T, value func(int64) T, options ...askback.Option) (first T) {
	t.Helper()
	start := make(chan struct{})
	note := func(_ context.Context, v T) error {
		select {
		case <-start:
		default:
			first = v
			close(start)
		}
		return nil
	}
	_, err := askback.Run(t.Context(), watched(value, watcher[T]{write: note}), append(options, askback.WithDrain(start, time.Minute))...)
	must.Do(t, err)
	return first
}

func drainFirstTrips(t *testing.T, dir askback.Option) {
	t.Helper()
	report, err := askback.Run(t.Context(), watched(firstTrip, watcher[fromTo]{}), dir, drainNow())
	if err != nil || !report.Drained {
		t.Fatalf("the earlier program does not drain its log: %v", err)
	}
}

// onUndrained counts the warnings.
func onUndrained(n *atomic.Int64) askback.Option {
	return askback.OnEvent(func(e askback.Event) {
		if e.Kind == askback.Undrained {
			n.Add(1)
		}
	})
}

func TestChangedProgramIsToldTheWayOut(t *testing.T) {
	dir := toRepeat(t)
	changed := func(i int64) fromTo { return fromTo{From: i, To: 7} }
	_, err := askback.Run(t.Context(), watched(changed, watcher[fromTo]{}), dir, calledWith("other"), drainNow())
	differs(t, err, `operator "in" emits other tuples`)
	drainFirstTrips(t, dir)
	var warnings atomic.Int64
	if v := goesOn(t, changed, dir, calledWith("other"), onUndrained(&warnings)); v.From == 0 || v.To != 7 || warnings.Load() != 0 {
		t.Errorf("after the drain it goes on with %+v, and %d warnings", v, warnings.Load())
	}
}

func TestUndrainedLogIsTakenOverWithAWarning(t *testing.T) {
	var warnings atomic.Int64
	if v := goesOn(t, firstTrip, underWay(t), calledWith("other"), onUndrained(&warnings)); v != firstTrip(0) || warnings.Load() != 1 {
		t.Errorf("it goes on with %+v, and %d warnings", v, warnings.Load())
	}
}

// refusesLayout runs a program with other values on a log that is not drained.
func refusesLayout[T any](t *testing.T, dir askback.Option, value func(int64) T) {
	t.Helper()
	misread := watcher[T]{write: func(_ context.Context, v T) error { t.Errorf("the sink got %+v", v); return nil }}
	_, err := askback.Run(t.Context(), watched(value, misread), dir, drainNow())
	differs(t, err, "other fields")
}

// Other fields need a drain. A replay then leaves out what was written before it.
func TestOtherFieldsNeedADrain(t *testing.T) {
	for name, log := range map[string]func(*testing.T) askback.Option{"under way": underWay, "to repeat": toRepeat} {
		t.Run(name, func(t *testing.T) {
			dir := log(t)
			reordered := func(i int64) toFrom { return toFrom{From: i, To: -i} }
			refusesLayout(t, dir, reordered)
			refusesLayout(t, dir, func(i int64) longer { return longer{From: i, To: -i} })
			drainFirstTrips(t, dir)
			v := goesOn(t, reordered, dir)
			if v.From <= 0 || v.To != -v.From {
				t.Errorf("after the drain it goes on with %+v", v)
			}
			r, err := askback.Replay(t.Context(), watched(reordered, watcher[toFrom]{}), "in.0", dir)
			if err == nil && r.From < uint64(v.From) || err != nil && !strings.Contains(err.Error(), "only snapshot") {
				t.Errorf("the fields have changed at %d, and the replay is %+v: %v", v.From, r, err)
			}
		})
	}
}
