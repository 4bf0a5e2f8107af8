package tables_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// scaledSum runs a job that sums its rows times a factor, until the sum is as wanted.
// It returns how many rows it has computed.
func scaledSum(t *testing.T, dir, version string, factor, want int64, rows ...row) int64 {
	t.Helper()
	top, in := stream.New("job"), &handFed{edits: make(chan edit, len(rows)), sums: make(chan int64, 100)}
	source := connect.NewSource(func(bolt.Task) (connect.Input[edit, connect.Offset], error) { return only{in}, nil })
	var calls atomic.Int64
	scaled := table.Map(rowsOf(stream.From(top, "in", source).LogAhead(true)), "scaled", func(r row) int64 {
		calls.Add(1)
		return factor * r.B
	})
	sums := table.Group(scaled, "sums", func(int64) int64 { return 0 }, table.Sum(func(n int64) int64 { return n }))
	stream.To(table.Changes(sums, "changes"), "out", in)
	for _, r := range rows {
		in.edits <- edit{Row: r, Ends: true}
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	drain := make(chan struct{})
	go func() {
		defer close(drain)
		for sum := int64(0); sum != want && ctx.Err() == nil; {
			select {
			case sum = <-in.sums:
			case <-ctx.Done():
			}
		}
	}()
	_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithVersion(version),
		askback.WithDrain(drain, time.Minute))
	if err != nil || ctx.Err() != nil {
		t.Fatalf("version %q: the sum has not come to %d: %v", version, want, err)
	}
	return calls.Load()
}

func TestRestartRecomputesUnlessTheVersionIsTheSame(t *testing.T) {
	dir := t.TempDir()
	scaledSum(t, dir, "1", 1, 30, row{A: 1, B: 10}, row{A: 2, B: 20})
	if calls := scaledSum(t, dir, "1", 1, 31, row{A: 3, B: 1}); calls != 1 {
		t.Errorf("with the same version %d rows were computed, want only the new one", calls)
	}
	scaledSum(t, dir, "2", 2, 64, row{A: 4, B: 1})
	scaledSum(t, dir, "", 3, 99, row{A: 5, B: 1})
	scaledSum(t, dir, "", 4, 136, row{A: 6, B: 1})
}
