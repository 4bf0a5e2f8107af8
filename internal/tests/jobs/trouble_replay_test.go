package jobs

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A busy job has recorded reads and dropped tuples beyond its newest snapshots. A replay ends all the same.
func TestKilledJobIsReplayed(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "in")
	must.Do(t, os.WriteFile(path, []byte(strings.Repeat("1\n3\n5\n7\n8\n", 200_000)), 0o600))
	program := func(pause time.Duration) *stream.Topology {
		top, calls := stream.New("job"), 0
		in := stream.Filter(stream.From(top, "in", files.Read(format.JSON[int](), path)), "slow", func(int) bool {
			if calls++; calls%100 == 0 {
				time.Sleep(pause)
			}
			return true
		})
		odd := stream.TryMap(in, "odd", func(_ context.Context, v int) (int, error) {
			if v%2 == 0 {
				return 0, errors.New("even")
			}
			return v, nil
		})
		stream.ForEach(odd.Drop(), "out", func(context.Context, int) error { return nil })
		return top
	}
	dir := askback.WithDir(t.TempDir())
	ctx, crash := context.WithCancel(t.Context())
	defer crash()
	var saved uint64 // what the source had emitted when it was seen with snapshots
	watch := askback.OnProgress(func(p askback.Progress) {
		switch source := p.Tasks[0].Counts; {
		case saved == 0 && source.Snapshots > 1:
			saved = source.Emitted
		case saved > 0 && source.Emitted > saved+1000:
			crash()
		}
	})
	if _, err := askback.Run(ctx, program(5*time.Millisecond), dir, watch); !errors.Is(err, context.Canceled) {
		t.Fatalf("the run has ended before its crash: %v", err)
	}
	for _, task := range []string{"in.0", "odd.0"} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := askback.Replay(ctx, program(0), task, dir); err != nil {
			t.Errorf("%s: %v", task, err)
		}
	}
}
