package postgres

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// Each drain leaves all rows in the table, without a tick or a snapshot that is due, and another function goes on.
func TestDrain(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	type made struct{ N, By int64 }
	for _, test := range []struct {
		strategy   strategy.Strategy
		hold, drop bool
	}{{strategy.Backtrack, false, false}, {strategy.Backtrack, false, true}, {strategy.Backtrack, true, true}, {strategy.Barrier, true, false}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			c, dir, want := w.typed(t, "n bigint, by bigint", test.hold), t.TempDir(), 10
			if test.drop { // the first row of each program, one within, and the last
				w.exec(t, "ALTER TABLE "+table(c.Table)+" ADD CHECK (n % 10 NOT IN (0, 4, 9))")
				want = 7
			}
			for program := range int64(3) {
				source, top, read := &gate{end: -1}, stream.New("drain"), make(chan struct{})
				source.open.Store(10*program + 10)
				drain := sync.OnceFunc(func() { close(read) })
				out := stream.To(stream.Map(stream.From(top, "in", source), "make", func(v number) made {
					if v.N == 10*program+9 {
						drain()
					}
					return made{v.N, program}
				}), "out", Sink[made](c))
				if out.Tick(time.Hour); test.drop {
					out.Drop()
				}
				report, err := run(t, top, askback.WithStrategy(test.strategy), askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour), askback.WithDrain(read, 0))
				if check(t, err); !report.Drained {
					t.Fatal("not drained")
				}
				w.is(t, c, "SELECT concat_ws(' ', count(*), count(DISTINCT n), bool_and(by = n / 10)) FROM %s", fmt.Sprintf("%d %[1]d t", want*int(program+1)))
			}
		})
	}
}
