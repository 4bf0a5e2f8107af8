package jobs

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/stream"
)

// A program fails at its first record, wherever the faulty step is and however long it takes. No sink has
// written by then, so the earlier program goes on as if nothing had happened.
func TestFirstRecordFailsOnProbation(t *testing.T) {
	t.Parallel()
	type sales = stream.Stream[sale]
	faulty := func(in sales, takes time.Duration) sales {
		return stream.TryMap(in, "faulty", func(ctx context.Context, v sale) (sale, error) {
			_ = retry.Sleep(ctx, takes)
			return v, errors.New("a bug at every record")
		})
	}
	pass := func(in sales, name string) sales {
		return stream.Filter(in, name, func(sale) bool { return true }).Isolate()
	}
	ignore := func(context.Context, sale) error { return nil }
	const moment, beyondQuiet = 300 * time.Millisecond, 4 * time.Second
	for name, add := range map[string]func(in sales, dir string){
		"on a longer branch": func(in sales, _ string) {
			faulty(pass(pass(pass(in, "a"), "b"), "c"), moment)
		},
		"slow":                  func(in sales, _ string) { faulty(pass(in, "a"), beyondQuiet) },
		"retried":               func(in sales, _ string) { faulty(in, 0).Retry(4, beyondQuiet/4) },
		"slow, with the source": func(in sales, _ string) { faulty(in, beyondQuiet) },
		"with a file sink": func(in sales, dir string) {
			stream.To(faulty(pass(in, "a"), moment), "added", files.Sink[sale](filepath.Join(dir, "out")))
		},
		"with a ForEach": func(in sales, _ string) {
			stream.ForEach(faulty(pass(in, "a"), moment), "added", ignore)
		},
		"with the source and a ForEach": func(in sales, _ string) {
			stream.ForEach(faulty(in, moment), "added", ignore)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, dir := newJob(t), t.TempDir()
			program := func(rounds int, broken bool) *stream.Topology {
				top := stream.New("job")
				in := from(j, top, "in", round(rounds)...)
				to(j, keep(stream.KeyBy(in, sale.shop), 0, countUnder(sale.shop)))
				if broken {
					add(in, dir)
				}
				return top
			}
			j.must(program(1, false))
			j.until = func() bool { return false }
			err := j.run(program(2, true))
			if err == nil || !strings.Contains(err.Error(), "the state has not moved") {
				t.Fatalf("want a failure on probation, got %v", err)
			}
			j.want()
			j.must(program(2, false))
			j.want(eight("s%d 2")...)
		})
	}
}
