package connect_test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/stream"
)

// A tick is a record of a test's partition: the n-th of it happened n seconds after 2026 began.
type tick struct {
	Partition string
	N         int64
}

func (v tick) time() time.Time { return time.Unix(1767225600+v.N, 0) }

// ticks is an input whose partitions have so many records each, and deliver them unevenly.
type ticks struct{ partitions, records int64 }

func (in ticks) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	l := connect.Listing[connect.Offset]{Final: true}
	for i := range in.partitions {
		l.Partitions = append(l.Partitions, connect.Partition[connect.Offset]{Name: fmt.Sprint("ticks/", i), End: in.records})
	}
	return l, nil
}

func (in ticks) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[tick, connect.Offset], error) {
	return &tickReader{tick{name, int64(at)}, in.records}, nil
}

type tickReader struct {
	next tick
	end  int64
}

func (r *tickReader) Read(_ context.Context, into *connect.Batch[tick, connect.Offset]) error {
	for range rand.IntN(40) {
		if r.next.N == r.end {
			return io.EOF
		}
		into.Add(r.next, connect.Offset(r.next.N+1))
		r.next.N++
	}
	return nil
}

// A ledger is an outside with transactions.
type ledger[T any] struct {
	mu        sync.Mutex
	records   []T
	positions map[string]string
	claims    map[string]int
}

type ledgerOutput[T any] struct {
	*ledger[T]
	task  string
	claim int
}

func (l *ledger[T]) sink(o connect.SinkOptions) stream.Sink[T] {
	l.positions, l.claims = map[string]string{}, map[string]int{}
	return connect.NewSink(func(task bolt.Task) (connect.Output[T, T], error) {
		return &ledgerOutput[T]{ledger: l, task: task.Alias.String()}, nil
	}, o)
}

func (o *ledgerOutput[T]) Claim(context.Context) (string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.claims[o.task]++
	o.claim = o.claims[o.task]
	return o.positions[o.task], nil
}

func (o *ledgerOutput[T]) Encode(_ context.Context, v T) (T, error) { return v, nil }

func (o *ledgerOutput[T]) Commit(_ context.Context, records []T, position string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.claim != o.claims[o.task] {
		return bolt.Outage(fmt.Errorf("claim %d is fenced", o.claim))
	}
	o.records, o.positions[o.task] = append(o.records, records...), position
	return nil
}

// Partitions run far apart, and none of their values is late; each counts once although tasks are killed.
func TestPartitionsUnderKills(t *testing.T) {
	const partitions, minutes = 7, 500
	seed := rand.Uint64()
	t.Log("seed", seed)
	top := stream.New("ticks")
	source := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) {
		return ticks{partitions, 60 * minutes}, nil
	})
	timed := stream.AssignTime(stream.From(top, "ticks", source).Parallel(2), "time", tick.time, 0)
	windows := stream.Window(stream.KeyBy(timed, func(v tick) string { return v.Partition }), stream.Tumbling(time.Minute)).DropLate()
	var out ledger[stream.Result[string, int64]]
	stream.To(stream.AggregateWindow(windows, "count", stream.Sum(func(tick) int64 { return 1 })), "out", out.sink(connect.SinkOptions{}))
	report, err := askback.Run(t.Context(), top, faults.Kill(8, seed), askback.WithSnapshotEvery(20*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	counts := map[int64]int{}
	for _, r := range out.records {
		counts[r.Value]++
	}
	if want := map[int64]int{60: partitions * minutes}; !maps.Equal(counts, want) {
		t.Errorf("windows by their counts: %v, want %v", counts, want)
	}
	if !slices.ContainsFunc(report.Recoveries, func(r askback.Recovery) bool { return r.Reprocessed > 0 }) {
		t.Errorf("no task of %d that were killed had anything to repeat", report.Kills)
	}
}
