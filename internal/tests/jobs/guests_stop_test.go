package jobs

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestNextReleaseTakesTheStore(t *testing.T) {
	t.Parallel()
	dir := askback.WithDir(t.TempDir())
	old := serveGuest(t, guestCounting("service", "old", 1), dir)
	count := old.counts("old", 100)
	must.Do(t, old.stop())
	if !old.report.Drained {
		t.Fatal("the end of the context has not drained the run")
	}
	next := serveGuest(t, guestCounting("service", "old", 3), dir)
	if got := next.counts("old", 0); got < count {
		t.Errorf("the count went from %d to %d", count, got)
	}
}

// The error after a stop without a drain names no flag, and its remedy works.
func TestRemedyAfterACancel(t *testing.T) {
	t.Parallel()
	dir := askback.WithDir(t.TempDir())
	old := startGuest(t, guestCounting("service", "k", 1), dir)
	old.counts("k", 0)
	if err := old.stop(); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	err := serveGuest(t, guestCounting("service", "k", 3), dir).wait()
	if !errors.Is(err, askback.ErrOtherPlan) {
		t.Fatal(err)
	}
	text := err.Error()
	if strings.Contains(text, "--") || !strings.Contains(text, "askback.WithDrain(ctx.Done(), limit)") {
		t.Errorf("the error is %q", text)
	}

	must.Do(t, serveGuest(t, guestCounting("service", "k", 1), dir).stop())
	next := serveGuest(t, guestCounting("service", "k", 3), dir)
	next.counts("k", 0)
	must.Do(t, next.stop())
	if !next.report.Moved {
		t.Error("the state has not moved")
	}
}

func TestErrorsNameOptions(t *testing.T) {
	t.Parallel()
	dir := askback.WithDir(t.TempDir())
	old := serveGuest(t, guestCounting("service", "k", 1), dir)
	old.counts("k", 0)
	must.Do(t, old.stop())
	top := stream.New("service")
	numbers := stream.From(top, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(1000))
	stream.KeyBy(numbers, func(int64) string { return "k" }).Count("total")
	err := serveGuest(t, top, dir).wait()
	if err == nil || !strings.Contains(err.Error(), "WithRenameState") {
		t.Errorf("with another name for the step: %v", err)
	}
}

// The end of the context no longer cuts the drain short, so its limit must.
func TestLimitEndsTheDrain(t *testing.T) {
	t.Parallel()
	top := stream.New("service")
	hangs := make(chan struct{})
	hang := sync.OnceFunc(func() { close(hangs) })
	stream.ForEach(stream.From(top, "in", stream.Slice(1)), "out", func(ctx context.Context, _ int) error {
		hang()
		<-ctx.Done()
		return ctx.Err()
	})
	r := launch(t, top, func(ctx context.Context) []askback.Option {
		return []askback.Option{askback.WithDrain(ctx.Done(), 50*time.Millisecond)}
	})
	<-hangs
	if err := r.stop(); !errors.Is(err, askback.ErrNotDrained) || !strings.Contains(err.Error(), "time limit") {
		t.Error(err)
	}
}
