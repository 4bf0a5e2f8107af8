package connect_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/topology"
)

var noSnapshots = askback.WithSnapshotEvery(time.Hour)

// runUntil runs a job until a ledger has so many records. It then drains it, or stops it as a crash does.
func runUntil(t *testing.T, top topology.Topology, out *ledger[tick], records int, drains bool, options ...askback.Option) {
	t.Helper()
	drain := make(chan struct{})
	ok := t.Run("run", func(t *testing.T) {
		j := start(t, top, append(options, noSnapshots, askback.WithDrain(drain, time.Minute))...)
		if j.until("the records are committed", out.has(records)); drains {
			close(drain)
			<-j.ended
			must.Do(t, j.err)
		}
	})
	if !ok {
		t.FailNow()
	}
}

func TestPositionRemovedBeforeASnapshotCoversARecord(t *testing.T) {
	for _, moved := range []bool{false, true} {
		t.Run(fmt.Sprint("moved ", moved), func(t *testing.T) {
			t.Parallel()
			b, out, dir := newBoard("a"), new(ledger[tick]), askback.WithDir(t.TempDir())
			exact, loose := copying(b.source(), out.sink(connect.SinkOptions{})), copying(b.source(), out.sink(connect.SinkOptions{AtLeastOnce: true}))
			first := []askback.Option{dir}
			if moved { // from a plan that has written nothing
				var job askback.Job
				file := filepath.Join(t.TempDir(), "savepoint")
				t.Run("earlier", func(t *testing.T) {
					start(t, exact, askback.WithDir(t.TempDir()), askback.WithJob(&job)).until("it runs", out.has(0))
					must.Do(t, job.Savepoint(t.Context(), file))
				})
				if first = append(first, askback.WithSavepoint(file)); len(out.positions) > 0 {
					t.Errorf("a task without input has committed %q", out.positions)
				}
			}
			b.add("a", 1, 2)
			runUntil(t, exact, out, 2, false, first...)
			clear(out.positions)
			for range 2 {
				ctx, stop := context.WithCancel(t.Context())
				_, err := askback.Run(ctx, exact, dir, askback.OnProgress(func(askback.Progress) {
					if len(out.all()) > 2 {
						stop()
					}
				}))
				if stop(); !strings.Contains(fmt.Sprint(err), "resume with the sink declared AtLeastOnce") || len(out.all()) != 2 {
					t.Fatalf("%v, with %v", err, out.all())
				}
			}
			runUntil(t, loose, out, 4, true, dir)
			b.add("a", 3)
			runUntil(t, exact, out, 5, true, dir)
			if want := []tick{{"a", 1}, {"a", 2}, {"a", 1}, {"a", 2}, {"a", 3}}; !slices.Equal(out.all(), want) {
				t.Errorf("%v, want %v", out.all(), want)
			}
		})
	}
}

func TestPositionRemovedAfterASavepointInAnOutage(t *testing.T) {
	t.Parallel()
	b, out, file := newBoard("a"), new(ledger[tick]), filepath.Join(t.TempDir(), "savepoint")
	var down atomic.Bool
	top := copying(b.source(), out.faulty(func(string) error {
		if down.Load() {
			return bolt.Outage(errors.New("it is down"))
		}
		return nil
	}, func(tick) {}))
	t.Run("earlier", func(t *testing.T) {
		var job askback.Job
		b.add("a", 1)
		j := start(t, top, noSnapshots, askback.WithDir(t.TempDir()), askback.WithJob(&job))
		j.until("the record is committed", out.has(1))
		down.Store(true)
		b.add("a", 2)
		j.until("the sink meets the outage", hasProblem("it is down"))
		must.Do(t, job.Savepoint(t.Context(), file))
	})
	down.Store(false)
	clear(out.positions)
	b.final = true
	if _, err := askback.Run(t.Context(), top, askback.WithDir(t.TempDir()), askback.WithSavepoint(file)); !strings.Contains(fmt.Sprint(err), "--write-again out") || len(out.all()) != 1 {
		t.Fatalf("%v, with %v", err, out.all())
	}
	must.Get(askback.Run(t.Context(), top, askback.WithDir(t.TempDir()), askback.WithSavepoint(file), askback.WithWriteAgain("out")))
	if want := []tick{{"a", 1}, {"a", 1}, {"a", 2}}; !slices.Equal(out.all(), want) {
		t.Errorf("%v, want %v", out.all(), want)
	}
}

// A run that has committed only a position does not stand in the way of one that begins afresh.
func TestFreshRunAfterOneWithoutRecords(t *testing.T) {
	t.Parallel()
	b, out := newBoard("a"), new(ledger[tick])
	top := copying(b.source(), out.sink(connect.SinkOptions{}))
	b.add("a", 1)
	b.final = true
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	_, err := askback.Run(ctx, copying(b.source(), out.faulty(func(call string) error {
		if call == "commit" {
			stop()
		}
		return ctx.Err()
	}, func(tick) {})))
	if !errors.Is(err, context.Canceled) || len(out.positions) != 1 {
		t.Fatalf("%v, at %q", err, out.positions)
	}
	if _, err := askback.Run(t.Context(), top); err != nil || len(out.all()) != 1 {
		t.Errorf("%v, with %v", err, out.all())
	}
}

// eager is an output that takes a first record for granted.
type eager struct{ *ledgerOutput[tick] }

func (o eager) Commit(ctx context.Context, records []tick, position string) error {
	_ = records[0]
	return o.ledgerOutput.Commit(ctx, records, position)
}

func TestOutputMustTakeAnEmptyBatch(t *testing.T) {
	t.Parallel()
	b, out := newBoard("a"), &ledger[tick]{positions: map[string]string{}, claims: map[string]int{}}
	sink := connect.NewSink(func(task bolt.Task) (connect.Output[tick, tick], error) {
		return eager{&ledgerOutput[tick]{ledger: out, task: task.Alias.String()}}, nil
	}, connect.SinkOptions{})
	b.add("a", 1, 2)
	_, err := askback.Run(t.Context(), copying(b.source(), sink), askback.WithDir(t.TempDir()))
	if !strings.Contains(fmt.Sprint(err), "Commit must take an empty batch") || len(out.all()) > 0 {
		t.Errorf("the output has %v, and the error is %v", out.all(), err)
	}
}
