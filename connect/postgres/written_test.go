package postgres

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// After a crash the table has rows that no snapshot knows of. A drain goes on to the last of them, so that a program
// which leaves out odd numbers does not get their ids for later ones.
func TestDrainReachesWhatWasWritten(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	c, dir := w.typed(t, "n bigint", false), askback.WithDir(t.TempDir())
	in := &gate{end: 400}
	numbers := func(every int64) *stream.Topology {
		top := stream.New("numbers")
		stream.To(stream.Filter(stream.From(top, "in", in), "keep", func(v number) bool { return v.N%every == 0 }), "out", Sink[number](c))
		return top
	}
	ctx, crash := context.WithCancel(t.Context())
	defer crash()
	in.open.Store(100)
	_, err := askback.Run(ctx, numbers(1), dir, askback.WithSnapshotEvery(time.Hour), askback.OnProgress(func(askback.Progress) {
		var rows int
		if w.db.QueryRow(fmt.Sprintf("SELECT count(*) FROM %s", table(c.Table))).Scan(&rows) != nil || rows == 100 {
			crash()
		}
	}))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	now := make(chan struct{})
	close(now)
	_, err = run(t, numbers(1), dir, askback.WithDrain(now, time.Minute))
	check(t, err)
	in.open.Store(in.end)
	_, err = run(t, numbers(2), dir)
	check(t, err)
	w.is(t, c, "SELECT count(*) || ' ' || count(DISTINCT n) FROM %s", "250 250")
}
