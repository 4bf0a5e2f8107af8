//go:build !quick

package tables_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

// A job goes through crashes, drains and parks, with other functions and numbers of tasks, in memory and on disk.
func TestRandomQueriesThroughALife(t *testing.T) {
	eachSeed(t, 100, func(t *testing.T, seed uint64, r *rand.Rand) {
		const phases, each = 6, 10
		dir, depth := filepath.Join(t.TempDir(), "job"), 1+r.IntN(3)
		in := &tape{log: transactions(r, phases*each, 60, 20+r.Int64N(60))}
		copied, mirrored := newReplica(t)
		var version int64
		var more, before int
		var top *stream.Topology
		var results []bag
		onDisk, parked := r.IntN(2) == 0, false
		begin := func() *running {
			top = stream.New("life")
			if onDisk {
				top.OnDisk(disk.New(16 << 20))
			}
			own := version
			q := compose(seed, top, stream.From(top, "in", in), &own, depth, more)
			mirrored(q.table)
			results = q.results(in.log)
			copied.allow(results)
			return start(t, top, askback.WithDir(dir))
		}
		for phase := range phases {
			run := begin()
			last := int64((phase+1)*each - 1)
			end := slices.IndexFunc(in.log, func(e edit) bool { return e.Transaction == last && e.Ends }) + 1
			in.released.Store(int64(end))
			begun := func() bool { return run.kill.Load() != nil }
			run.await(t, func() bool { return begun() || run.ended() })
			// A park may leave tuples in flight that tie steps to their tasks. The remedy must work.
			if parked && more != before && run.ended() && strings.Contains(fmt.Sprint(run.err), "keep the number of tasks for this start") {
				t.Logf("phase %d keeps its tasks: %v", phase, run.err)
				more = before
				run = begin()
			}
			run.await(t, begun)
			before, parked = more, false
			tasks := run.kill.Load().Plan().Tasks
			run.kill.Load().Kill(tasks[r.IntN(len(tasks))].Alias)
			run.await(t, func() bool { return copied.shows(results[last]) })
			in.released.Store(int64(min(len(in.log), end+r.IntN(100)))) // it may stop within a transaction
			switch r.IntN(4) {
			case 0:
				run.crash()
				continue
			case 1:
				run.crash()
				if _, err := askback.Run(t.Context(), top, askback.WithDir(dir), askback.WithPark()); err != nil {
					t.Fatal(err)
				}
				parked = true
			default:
				run.stop(t)
			}
			version, more, onDisk = version+r.Int64N(2), more+r.IntN(2), onDisk != (r.IntN(4) == 0)
		}
	})
}
