package connect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A faulty output asks before each Claim, and each Commit of records, whether that fails.
type faulty struct {
	connect.Output[tick, tick]
	fault func(call string) error
	sees  func(tick)
}

func (l *ledger[T]) faulty(fault func(call string) error, sees func(tick)) stream.Sink[tick] {
	l.sink(connect.SinkOptions{})
	return connect.NewSink(func(task bolt.Task) (connect.Output[tick, tick], error) {
		return faulty{&ledgerOutput[tick]{ledger: any(l).(*ledger[tick]), task: task.Alias.String()}, fault, sees}, nil
	}, connect.SinkOptions{})
}

func (o faulty) Claim(ctx context.Context) (string, error) {
	if err := o.fault("claim"); err != nil {
		return "", err
	}
	return o.Output.Claim(ctx)
}

func (o faulty) Encode(_ context.Context, v tick) (tick, error) {
	o.sees(v)
	return v, nil
}

func (o faulty) Commit(ctx context.Context, records []tick, position string) error {
	if len(records) > 0 {
		if err := o.fault("commit"); err != nil {
			return err
		}
	}
	return o.Output.Commit(ctx, records, position)
}

func hasProblem(text string) func(*askback.Progress, int) bool {
	return func(p *askback.Progress, _ int) bool { return strings.Contains(fmt.Sprint(p.Problems()), text) }
}

func hasNoProblem(p *askback.Progress, _ int) bool { return len(p.Problems()) == 0 }

// feed adds a record to a partition each millisecond, until the run or the test has ended.
func (j *job) feed(b *board, partition string) {
	done := make(chan struct{})
	j.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for n := 0; j.t.Context().Err() == nil; n++ {
			b.add(partition, n)
			time.Sleep(time.Millisecond)
		}
	}()
}

func (j *job) fails(text string) {
	j.t.Helper()
	select {
	case <-j.ended:
		if j.err == nil || !strings.Contains(j.err.Error(), text) {
			j.t.Errorf("%v, want %q", j.err, text)
		}
	case <-time.After(time.Minute):
		j.t.Error("the task is restarted without end")
	}
}

// The values of a failed commit were consumed, so no input shows that the outage has ended.
func TestOutageOfASinkEndsWithoutNewInput(t *testing.T) {
	t.Parallel()
	var away atomic.Bool
	b, out := newBoard("a"), new(ledger[tick])
	away.Store(true)
	b.add("a", 1)
	j := start(t, copying(b.source(), out.faulty(func(call string) error {
		if call == "commit" && away.Load() {
			return bolt.Outage(errors.New("no quorum"))
		}
		return nil
	}, func(tick) {})))
	j.until("the outage is a problem", hasProblem("no quorum"))
	away.Store(false)
	j.until("the record is committed", out.has(1))
	j.until("the problem is gone", hasNoProblem)
}

// Each incarnation consumes more than the last one, and none commits.
func TestFailingCommitsAreNoProgress(t *testing.T) {
	t.Parallel()
	var added, seen atomic.Int64
	b, top := newBoard("a"), stream.New("vain")
	b.add("a", 0)
	sink := new(ledger[tick]).faulty(func(call string) error {
		if call != "commit" {
			return nil
		}
		for range 2 { // the frame of the first is consumed when the second is seen
			n := added.Add(1)
			for b.add("a", n); seen.Load() < n && t.Context().Err() == nil; {
				time.Sleep(time.Millisecond)
			}
		}
		return errors.New("no such table")
	}, func(v tick) { seen.Store(v.N) })
	stream.To(stream.From(top, "in", b.source()), "out", sink)
	start(t, top.Restart(topology.RestartPolicy{Attempts: 4}), askback.WithSnapshotEvery(time.Hour)).fails("no such table")
}

// A slow board takes a while to fail.
type slowBoard struct{ *board }

func (b slowBoard) Open(ctx context.Context, name string, at connect.Offset) (connect.Reader[tick, connect.Offset], error) {
	if name == "bad" {
		time.Sleep(100 * time.Millisecond)
		return nil, errors.New("no such file")
	}
	return b.board.Open(ctx, name, at)
}

func TestOtherPartitionsDoNotExcuseOneThatFails(t *testing.T) {
	t.Parallel()
	b := newBoard("bad", "good")
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return slowBoard{b}, nil })
	top := copying(source, new(ledger[tick]).sink(connect.SinkOptions{}))
	j := start(t, top.Restart(topology.RestartPolicy{Attempts: 6, MaxBackoff: 20 * time.Millisecond}))
	j.feed(b, "good")
	j.fails("partition bad: no such file")
}

func TestOutageEndsWithTheSource(t *testing.T) {
	t.Parallel()
	b, top := newBoard("a"), stream.New("two")
	b.final, b.broken["a"] = true, bolt.Outage(errors.New("no leader"))
	all := stream.Merge(stream.From(top, "in", b.source()), stream.From(top, "endless", newBoard("a").source()))
	stream.To(all, "out", new(ledger[tick]).sink(connect.SinkOptions{}))
	j := start(t, top)
	j.until("the outage is a problem", hasProblem("no leader"))
	b.do(func() { clear(b.broken) })
	j.until("the problem is gone", hasNoProblem)
}

// A source that rests still takes its part in the strategy: it emits again what was lost, and
// begins checkpoints.
func TestRestingSourceUnderOtherStrategies(t *testing.T) {
	t.Parallel()
	for _, s := range []strategy.Strategy{strategy.Ack, strategy.Acker, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			var calls atomic.Int32
			b, top := newBoard("a"), stream.New("rests")
			stream.To(stream.From(top, "in", b.source()).Rebalance(), "out", funcSink(func() error {
				if calls.Add(1) == 1 {
					return bolt.Outage(errors.New("not yet"))
				}
				return nil
			}))
			b.add("a", 1)
			j := start(t, top, askback.WithStrategy(s), askback.WithMessageTimeout(time.Second), askback.WithSnapshotEvery(20*time.Millisecond))
			j.until("the value comes again", func(*askback.Progress, int) bool { return calls.Load() > 1 })
			b.add("a", 2)
			j.until("its position is reported", func(*askback.Progress, int) bool {
				b.mu.Lock()
				defer b.mu.Unlock()
				return b.reported["a"] == 2
			})
		})
	}
}

func TestEventTimeNamesATaskWithoutPartitions(t *testing.T) {
	t.Parallel()
	b, top := newBoard("only"), stream.New("minutes")
	b.broken["only"] = io.EOF
	j := start(t, minutes(top, stream.From(top, "in", b.source()), new(ledger[int64])))
	j.until("the remedy is named", func(p *askback.Progress, _ int) bool {
		return strings.Contains(fmt.Sprint(p.EventTime()), "has no partition left to read (declare IdleAfter")
	})
}

// A sink of a function writes at once.
type funcSink func() error

func (f funcSink) New() stream.Writer[tick]          { return f }
func (f funcSink) Write(context.Context, tick) error { return f() }
