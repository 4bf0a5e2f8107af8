package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestPositionRemovedBeforeASnapshotCoversARow(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	for _, moved := range []bool{false, true} {
		t.Run(fmt.Sprint("moved ", moved), func(t *testing.T) {
			c, dir, source := w.typed(t, "n bigint", false), t.TempDir(), &gate{end: -1}
			c.Batch = 1
			// until runs the job until the table has so many rows, and then drains or stops it.
			until := func(tasks, rows int, drains bool) error {
				ctx, stop := context.WithTimeout(t.Context(), time.Minute)
				defer stop()
				top, drain := stream.New("removed"), make(chan struct{})
				stream.To(stream.From(top, "in", source).Rebalance(), "out", Sink[number](c)).Parallel(tasks)
				end := sync.OnceFunc(func() { close(drain) })
				if !drains {
					end = stop
				}
				_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour), askback.WithDrain(drain, 0),
					askback.OnProgress(func(askback.Progress) {
						var n int
						if err := w.db.QueryRow("SELECT count(*) FROM " + table(c.Table)).Scan(&n); err == nil && n >= rows {
							end()
						}
					}))
				return err
			}
			if moved {
				check(t, until(1, 0, true))
			}
			source.open.Store(4)
			if err := until(2, 4, false); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			w.exec(t, "DELETE FROM "+table(c.Positions))
			for range 2 {
				if err := until(2, 5, false); !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "resume with the sink declared WriteAgain") {
					t.Fatal(err)
				}
			}
			c.WriteAgain = true
			check(t, until(2, 8, true))
			c.WriteAgain = false
			source.open.Store(6)
			check(t, until(2, 10, true))
			w.is(t, c, "SELECT string_agg(n::text, '' ORDER BY n) FROM %s", "0011223345")
		})
	}
}
