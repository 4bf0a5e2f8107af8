package connect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A board is a live outside. Its records are numbers as text, and become ticks.
type board struct {
	mu       sync.Mutex
	records  map[string][]string
	broken   map[string]error // what the reader of a partition returns; at "", List
	final    bool
	changed  chan struct{}
	reads    int
	reported map[string]connect.Offset
}

func newBoard(partitions ...string) *board {
	b := &board{records: map[string][]string{}, broken: map[string]error{}, changed: make(chan struct{})}
	for _, name := range partitions {
		b.records[name] = nil
	}
	return b
}

// do changes the board, and wakes its readers.
func (b *board) do(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
	close(b.changed)
	b.changed = make(chan struct{})
}

func (b *board) add(partition string, records ...any) {
	b.do(func() {
		for _, r := range records {
			b.records[partition] = append(b.records[partition], fmt.Sprint(r))
		}
	})
}

func (b *board) source() *connect.Source[tick] {
	return connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return b, nil })
}

func (b *board) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := connect.Listing[connect.Offset]{Final: b.final}
	for _, name := range slices.Sorted(maps.Keys(b.records)) {
		l.Partitions = append(l.Partitions, connect.Partition[connect.Offset]{Name: name, End: int64(len(b.records[name]))})
	}
	return l, b.broken[""]
}

func (b *board) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[tick, connect.Offset], error) {
	return &boardReader{board: b, name: name, at: at}, nil
}

func (b *board) Report(_ context.Context, positions map[string]connect.Offset) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reported = positions
	return nil
}

type boardReader struct {
	board *board
	name  string
	at    connect.Offset
	seen  chan struct{}
}

func (r *boardReader) Read(_ context.Context, into *connect.Batch[tick, connect.Offset]) error {
	b := r.board
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reads++
	if r.seen = b.changed; b.broken[r.name] != nil {
		return b.broken[r.name]
	}
	rest := b.records[r.name][r.at:]
	room, _ := into.Room()
	for _, text := range rest[:min(room, len(rest))] {
		r.at++
		if n, err := strconv.ParseInt(text, 10, 64); err != nil {
			into.Reject(fmt.Sprint(r.name, "@", r.at-1), []byte(text), errors.New("no number"), r.at)
		} else {
			into.Add(tick{r.name, n}, r.at)
		}
	}
	if b.final && len(rest) <= room {
		return io.EOF
	}
	return nil
}

func (r *boardReader) Wait(ctx context.Context) error {
	select {
	case <-r.seen:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A job is a run in the background.
type job struct {
	t      *testing.T
	ended  chan struct{}
	report *askback.Report
	err    error

	mu       sync.Mutex
	progress askback.Progress
	looks    int
}

func start(t *testing.T, top topology.Topology, options ...askback.Option) *job {
	j := &job{t: t, ended: make(chan struct{})}
	ctx, stop := context.WithCancel(t.Context())
	options = append(options, askback.OnProgress(func(p askback.Progress) {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.progress, j.looks = p, j.looks+1
	}))
	go func() {
		defer close(j.ended)
		j.report, j.err = askback.Run(ctx, top, options...)
	}()
	t.Cleanup(func() { stop(); <-j.ended })
	return j
}

// until waits for a condition. It is given the run's progress, and how often that has been reported.
func (j *job) until(what string, holds func(p *askback.Progress, looks int) bool) {
	j.t.Helper()
	for patience := time.After(time.Minute); ; {
		j.mu.Lock()
		p, looks := j.progress, j.looks
		j.mu.Unlock()
		if looks > 0 && holds(&p, looks) {
			return
		}
		select {
		case <-j.ended:
			j.t.Fatalf("the run has ended before %s: %v", what, j.err)
		case <-patience:
			j.t.Fatalf("waited in vain until %s; problems: %v", what, p.Problems())
		case <-time.After(2 * time.Millisecond):
		}
	}
}

func (l *ledger[T]) all() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.records)
}

func (l *ledger[T]) has(n int) func(*askback.Progress, int) bool {
	return func(*askback.Progress, int) bool { return len(l.all()) >= n }
}

// copying returns the topology that copies a source to a sink.
func copying(from stream.Source[tick], to stream.Sink[tick]) *stream.Topology {
	top := stream.New("copy")
	stream.To(stream.From(top, "in", from), "out", to)
	return top
}
