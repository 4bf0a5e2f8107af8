package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// The table of a killed job is gone. The job is parked without it, and goes on with another plan.
func TestParkWithoutTheTable(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	for _, hold := range []bool{false, true} {
		t.Run(fmt.Sprint("hold ", hold), func(t *testing.T) {
			c, dir := w.typed(t, "n bigint", hold), askback.WithDir(t.TempDir())
			program := func(tasks int, rows int64) *stream.Topology {
				source, top := &gate{end: -1}, stream.New("park")
				source.open.Store(rows)
				stream.To(stream.From(top, "in", source).Rebalance(), "out", Sink[number](c)).Parallel(tasks)
				return top
			}
			// at calls f when the table has so many rows, and snapshots cover them.
			at := func(rows int, f func()) askback.Option {
				return askback.OnProgress(func(p askback.Progress) {
					var n int
					covered := w.db.QueryRow("SELECT count(*) FROM "+table(c.Table)).Scan(&n) == nil && n >= rows
					for _, task := range p.Tasks {
						covered = covered && task.Retained == 0 && task.Counts.Snapshots > 0
					}
					if covered {
						f()
					}
				})
			}
			often := askback.WithSnapshotEvery(20 * time.Millisecond)
			ctx, kill := context.WithTimeout(t.Context(), 3*time.Minute)
			defer kill()
			if _, err := askback.Run(ctx, program(1, 10), dir, often, at(10, kill)); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			w.exec(t, "ALTER TABLE "+table(c.Table)+" RENAME TO aside")
			_, err := run(t, program(1, 10), dir, askback.WithPark())
			w.exec(t, "ALTER TABLE aside RENAME TO "+table(c.Table))
			check(t, err)
			drain := make(chan struct{})
			_, err = run(t, program(2, 20), dir, often, askback.WithDrain(drain, 0), at(20, sync.OnceFunc(func() { close(drain) })))
			check(t, err)
			w.is(t, c, "SELECT concat_ws(' ', count(*), count(DISTINCT n)) FROM %s", "20 20")
		})
	}
}
