package connect_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A fickle output refuses each hundredth value, and some commits, before or after they take effect.
type fickle struct{ *ledgerOutput[tick] }

func (f fickle) Encode(_ context.Context, v tick) (tick, error) {
	if v.N%100 == 0 {
		return v, errors.New("refused")
	}
	return v, nil
}

func (f fickle) Commit(ctx context.Context, records []tick, position string) error {
	luck := rand.IntN(20)
	if luck != 0 {
		if err := f.ledgerOutput.Commit(ctx, records, position); err != nil || luck != 1 {
			return err
		}
	}
	return bolt.Outage(errors.New("the connection broke"))
}

func TestCommitsWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	const partitions, records = 4, 5000
	seed := rand.Uint64()
	t.Log("seed", seed)
	out, dead, top := new(ledger[tick]), new(ledger[stream.Dead[tick]]), stream.New("fickle")
	top.Restart(topology.RestartPolicy{Backoff: time.Millisecond, MaxBackoff: time.Millisecond})
	out.sink(connect.SinkOptions{})
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return ticks{partitions, records}, nil })
	sink := connect.NewSink(func(task bolt.Task) (connect.Output[tick, tick], error) {
		return fickle{&ledgerOutput[tick]{ledger: out, task: task.Alias.String()}}, nil
	}, connect.SinkOptions{MaxRecords: 200, Interval: time.Microsecond})
	stream.To(stream.To(stream.From(top, "in", source).Parallel(2).Global(), "out", sink).DeadLetters(), "dead", dead.sink(connect.SinkOptions{}))
	_, err := askback.Run(t.Context(), top, faults.KillPairs(3, seed), askback.WithSnapshotEvery(10*time.Millisecond))
	must.Do(t, err)
	last := map[string]int64{}
	for _, v := range out.all() {
		if last[v.Partition]++; last[v.Partition]%100 == 0 {
			last[v.Partition]++
		}
		if v.N != last[v.Partition] {
			t.Fatalf("%v follows, want %d", v, last[v.Partition])
		}
	}
	if got, refused := len(out.all()), len(dead.all()); got != partitions*records*99/100 || refused != partitions*records/100 {
		t.Errorf("%d records and %d dead letters of %d", got, refused, partitions*records)
	}
}

// A held output commits records when it is let.
type held struct {
	*ledgerOutput[tick]
	let chan struct{}
}

func (h held) Commit(ctx context.Context, records []tick, position string) error {
	if len(records) == 0 {
		return h.ledgerOutput.Commit(ctx, records, position)
	}
	select {
	case <-h.let:
		return h.ledgerOutput.Commit(ctx, records, position)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// The task goes on while a commit is under way, and its snapshot waits.
func TestSnapshotWaitsForTheCommit(t *testing.T) {
	t.Parallel()
	b, out, let := newBoard("a"), new(ledger[tick]), make(chan struct{})
	out.sink(connect.SinkOptions{})
	sink := connect.NewSink(func(bolt.Task) (connect.Output[tick, tick], error) {
		return held{&ledgerOutput[tick]{ledger: out}, let}, nil
	}, connect.SinkOptions{})
	b.add("a", 0)
	j := start(t, copying(b.source(), sink), askback.WithSnapshotEvery(5*time.Millisecond))
	var first uint64 // those before the first record
	for n := range uint64(3) {
		j.until("the sink has taken the record", func(p *askback.Progress, _ int) bool {
			c := p.Tasks[1].Counts
			if n == 0 {
				first = c.Snapshots
			} else if c.Snapshots > first {
				t.Fatalf("%d snapshots cover records that are not committed", c.Snapshots)
			}
			return c.Consumed > n
		})
		b.add("a", n+1)
	}
	close(let)
	j.until("all is committed, and a snapshot stored", func(p *askback.Progress, _ int) bool {
		return len(out.all()) == 4 && p.Tasks[1].Counts.Snapshots > first
	})
}

// A run is drained, and finds another position outside when it goes on.
func TestPositionOutsideHasChanged(t *testing.T) {
	t.Parallel()
	b, out, dir := newBoard("a"), new(ledger[tick]), t.TempDir()
	top := copying(b.source(), out.sink(connect.SinkOptions{}))
	b.add("a", 1, 2, 3)
	drain := make(chan struct{})
	j := start(t, top, askback.WithDir(dir), askback.WithDrain(drain, time.Minute))
	j.until("all is committed", out.has(3))
	close(drain)
	<-j.ended
	must.Do(t, j.err)

	was := out.positions["out.0"]
	b.final = true
	for position, want := range map[string]string{
		"":                                      "lacks in.0>out.0#1-3",
		strings.Replace(was, "#1-3", "#1-2", 1): "lacks in.0>out.0#3",
		strings.Replace(was, `"run":"`, `"run":"1`, 1):               "another run",
		strings.Replace(was, `"version":1`, `"version":2`, 1):        "newer format",
		strings.Replace(was, `"incarnation":`, `"incarnation":9`, 1): "is fenced: incarnation 91",
		"17": "which this sink has not written",
	} {
		out.positions["out.0"] = position
		if _, err := askback.Run(t.Context(), top, askback.WithDir(dir)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("at %s: %v, want %q", position, err, want)
		}
	}
	out.positions["out.0"] = was
	b.add("a", 4)
	_, err := askback.Run(t.Context(), top, askback.WithDir(dir))
	if want := []tick{{"a", 1}, {"a", 2}, {"a", 3}, {"a", 4}}; err != nil || !slices.Equal(out.all(), want) {
		t.Errorf("%v, %v: want %v", out.all(), err, want)
	}
}

func TestStrategiesOfASink(t *testing.T) {
	for s, want := range map[strategy.Strategy][2]bool{ // exactly once, at least once
		strategy.Backtrack: {true, true}, strategy.Barrier: {false, true}, strategy.Ack: {false, true}, strategy.Acker: {false, false},
	} {
		for i, o := range []connect.SinkOptions{{}, {AtLeastOnce: true}} {
			b, out := newBoard(), new(ledger[tick])
			b.add("a", 1, 2)
			b.final = true
			_, err := askback.Run(t.Context(), copying(b.source(), out.sink(o)), askback.WithStrategy(s))
			if works := err == nil && len(out.all()) == 2; works != want[i] {
				t.Errorf("%v, %+v: %v, %v", s, o, out.all(), err)
			}
		}
	}
}

// The log goes back, as after a power cut, and the partitions are read in another order.
func TestOtherValuesUnderTheSameIDs(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) { otherValues(t, func(s stream.Sink[tick]) stream.Sink[tick] { return s }) })
	t.Run("wrapped", func(t *testing.T) { otherValues(t, func(s stream.Sink[tick]) stream.Sink[tick] { return wrapped{s} }) })
}

// A wrapped sink has only the methods that a user knows of. It claims its output within a frame.
type wrapped struct{ stream.Sink[tick] }

func (s wrapped) New() stream.Writer[tick] {
	type public interface {
		stream.Writer[tick]
		stream.Identifier
		bolt.Preparer
		bolt.Snapshotter
		bolt.Finisher
		io.Closer
	}
	return struct{ public }{s.Sink.New().(public)}
}

func otherValues(t *testing.T, wrap func(stream.Sink[tick]) stream.Sink[tick]) {
	b, out, dir, earlier := newBoard("a", "b"), new(ledger[tick]), t.TempDir(), t.TempDir()
	top := copying(b.source(), wrap(out.sink(connect.SinkOptions{})))
	run := func(dir string, records int) {
		drain := make(chan struct{})
		j := start(t, top, askback.WithDir(dir), askback.WithDrain(drain, time.Minute))
		j.until("all is committed", out.has(records))
		close(drain)
		<-j.ended
		must.Do(t, j.err)
	}
	b.add("a", 1)
	run(dir, 1)
	must.Do(t, os.CopyFS(earlier, os.DirFS(dir)))
	b.add("a", 2)
	run(dir, 2)

	b.add("b", 3)
	b.broken["a"] = bolt.Outage(errors.New("later"))
	if _, err := askback.Run(t.Context(), top, askback.WithDir(earlier)); !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "gets other ones in their place") {
		t.Fatal(err)
	}
	clear(b.broken)
	b.final = true
	again := new(ledger[tick])
	_, err := askback.Run(t.Context(), copying(b.source(), again.sink(connect.SinkOptions{AtLeastOnce: true})), askback.WithDir(earlier))
	if want := []tick{{"b", 3}, {"a", 2}}; err != nil || !slices.Equal(again.all(), want) {
		t.Errorf("the remedy writes %v, %v: want %v", again.all(), err, want)
	}
}

func TestFreshRunMustDeclareATakeOver(t *testing.T) {
	t.Parallel()
	b, out := newBoard(), new(ledger[tick])
	b.add("a", 1)
	b.final = true
	plain, takingOver := out.sink(connect.SinkOptions{}), out.sink(connect.SinkOptions{TakeOver: true})
	for i, run := range []struct {
		to      stream.Sink[tick]
		err     error
		records int
	}{{plain, nil, 1}, {plain, bolt.ErrOutputExists, 1}, {takingOver, nil, 2}} {
		if _, err := askback.Run(t.Context(), copying(b.source(), run.to)); !errors.Is(err, run.err) || len(out.all()) != run.records {
			t.Errorf("run %d: %v, with %v", i, err, out.all())
		}
	}
}

// A counted output counts its commits of records.
type counted struct {
	*ledgerOutput[tick]
	commits *atomic.Int32
}

func (c counted) Commit(ctx context.Context, records []tick, position string) error {
	c.commits.Add(int32(min(len(records), 1)))
	return c.ledgerOutput.Commit(ctx, records, position)
}

func TestSnapshotsKeepTheInterval(t *testing.T) {
	t.Parallel()
	const interval = 200 * time.Millisecond
	b, out, commits, began := newBoard("a"), new(ledger[tick]), new(atomic.Int32), time.Now()
	out.sink(connect.SinkOptions{})
	sink := connect.NewSink(func(bolt.Task) (connect.Output[tick, tick], error) {
		return counted{&ledgerOutput[tick]{ledger: out}, commits}, nil
	}, connect.SinkOptions{Interval: interval})
	j := start(t, copying(b.source(), sink), askback.WithSnapshotEvery(time.Millisecond))
	for n := range 4 {
		b.add("a", n)
		j.until("the record is committed", out.has(n+1))
	}
	if n, took := commits.Load(), time.Since(began); took < time.Duration(n-1)*interval {
		t.Errorf("%d commits in %v", n, took)
	}
}
