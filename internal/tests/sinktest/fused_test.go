package sinktest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// A copier squares the numbers in some files, and drops every seventh. File k has those that leave k by inputFiles.
type copier struct {
	in    string
	to    store
	calls atomic.Int64 // of the step, in all runs
}

const inputs, inputFiles = 21_000, 4

// A store is the output of a copier.
type store interface {
	sink() stream.Sink[Square]
	// squares returns what is visible, in the order of each task if the store knows that.
	squares(t *testing.T) (all []Square, ordered bool)
}

func newCopier(t *testing.T, to store) *copier {
	c := &copier{in: t.TempDir(), to: to}
	for k := range inputFiles {
		var text []byte
		for n := k; n < inputs; n += inputFiles {
			text = fmt.Appendln(text, n)
		}
		must.Do(t, os.WriteFile(filepath.Join(c.in, fmt.Sprint(k, ".json")), text, 0o600))
	}
	return c
}

func (c *copier) square(_ context.Context, n int64) (Square, error) {
	if c.calls.Add(1)%50 == 0 {
		time.Sleep(5 * time.Millisecond) // so that snapshots and faults come in the middle
	}
	if n%7 == 0 {
		return Square{}, errors.New("a seventh")
	}
	return Square{n, n * n}, nil
}

func (c *copier) program(fused bool, tasks int) *stream.Topology {
	top := stream.New("copy")
	numbers := stream.From(top, "in", files.Read(format.JSON[int64](), c.in)).Parallel(tasks)
	squares := stream.TryMap(numbers, "square", c.square).Drop()
	out := stream.To(squares, "out", c.to.sink())
	if fused {
		squares.Fuse()
		out.Fuse()
	}
	return top
}

// check compares the output with that of a loop over the files.
func (c *copier) check(t *testing.T, inOrder bool) {
	t.Helper()
	all, ordered := c.to.squares(t)
	var got [inputFiles][]int64
	for _, s := range all {
		if s.Square != s.N*s.N {
			t.Fatalf("the output has %v", s)
		}
		got[s.N%inputFiles] = append(got[s.N%inputFiles], s.N)
	}
	for k := range int64(inputFiles) {
		var want []int64
		for n := k; n < inputs; n += inputFiles {
			if n%7 != 0 {
				want = append(want, n)
			}
		}
		if !ordered || !inOrder {
			slices.Sort(got[k])
		}
		if !slices.Equal(got[k], want) {
			t.Errorf("file %d: the %d squares differ from the %d of a loop", k, len(got[k]), len(want))
		}
	}
}

// A folder holds the parts of a file sink.
type folder string

func (f folder) sink() stream.Sink[Square] {
	return files.Sink[Square](filepath.Join(string(f), "out"))
}

func (f folder) squares(t *testing.T) (all []Square, ordered bool) {
	for _, part := range must.Get(filepath.Glob(filepath.Join(string(f), "out*[0-9]"))) {
		for line := range strings.Lines(string(must.Get(os.ReadFile(part)))) {
			var s Square
			_, err := fmt.Sscanf(line, "%d\t%d\n", &s.N, &s.Square)
			must.Do(t, err)
			all = append(all, s)
		}
	}
	return all, true
}

// A heldTable is written by the sink of PostgreSQL with Hold.
type heldTable struct{ *pgtest.Server }

func (h heldTable) open() (*sql.DB, error) { return sql.Open("pgx", h.DSN()) }

func (h heldTable) sink() stream.Sink[Square] {
	return postgres.Sink[Square](postgres.Config{Open: h.open, Table: "squares", Batch: 200, Hold: true})
}

func (h heldTable) squares(t *testing.T) (all []Square, ordered bool) {
	db := must.Get(h.open())
	defer db.Close()
	rows := must.Get(db.Query("SELECT n, square FROM squares"))
	for rows.Next() {
		var s Square
		must.Do(t, rows.Scan(&s.N, &s.Square))
		all = append(all, s)
	}
	must.Do(t, rows.Err())
	return all, false
}

func newHeldTable(t *testing.T) heldTable {
	h := heldTable{pgtest.Start(t)}
	db := must.Get(h.open())
	defer db.Close()
	must.Get(db.Exec("CREATE TABLE squares (n bigint, square bigint)"))
	return h
}

func toFiles(t *testing.T) *copier { return newCopier(t, folder(t.TempDir())) }

func toTable(t *testing.T) *copier { return newCopier(t, newHeldTable(t)) }

var (
	often  = askback.WithSnapshotEvery(30 * time.Millisecond)
	silent = askback.WithLogger(slog.New(slog.DiscardHandler))
)

func TestFusedFiles(t *testing.T) {
	t.Parallel()
	testFused(t, toFiles)
}

func TestFusedTable(t *testing.T) {
	suite.System(t)
	t.Parallel()
	testFused(t, toTable)
}

func testFused(t *testing.T, newCopier func(*testing.T) *copier) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run("kills under "+s.String(), func(t *testing.T) {
			t.Parallel()
			newCopier(t).runUnderKills(t, s)
		})
	}
	t.Run("deploys", func(t *testing.T) {
		t.Parallel()
		newCopier(t).runThroughDeploys(t)
	})
}

func (c *copier) runUnderKills(t *testing.T, s strategy.Strategy) {
	seed, _ := chanceOf(t)
	kills := faults.KillPairs(8, seed)
	report, err := askback.Run(t.Context(), c.program(true, 2), askback.WithStrategy(s), often, silent, kills)
	must.Do(t, err)
	if dropped := report.Totals().Dropped; report.Kills != 8 || dropped != inputs/7 {
		t.Errorf("%d kills, and %d dropped", report.Kills, dropped)
	}
	c.check(t, true)
}

// runFor runs a program until its step has had some more calls, and then calls stop. It waits for the run's end.
func (c *copier) runFor(t *testing.T, top *stream.Topology, stop func(crash func()), options ...askback.Option) error {
	ctx, crash := context.WithTimeout(t.Context(), 2*time.Minute)
	var stopper sync.WaitGroup
	defer stopper.Wait()
	defer crash()
	until := c.calls.Load() + inputs/10
	stopper.Go(func() {
		due := func() bool { return c.calls.Load() >= until || ctx.Err() != nil }
		if suite.Eventually(time.Millisecond, due) && ctx.Err() == nil {
			stop(crash)
		}
	})
	_, err := askback.Run(ctx, top, append(options, often, silent)...)
	return err
}

// runThroughDeploys has the job gain Fuse, crash, be rescaled, and lose Fuse.
func (c *copier) runThroughDeploys(t *testing.T) {
	dir := askback.WithDir(t.TempDir())
	drained := func(top *stream.Topology) {
		drain := make(chan struct{})
		must.Do(t, c.runFor(t, top, func(func()) { close(drain) }, dir, askback.WithDrain(drain, 0)))
	}
	drained(c.program(false, 2))
	drained(c.program(true, 2))
	err := c.runFor(t, c.program(true, 2), func(crash func()) { crash() }, dir)
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("the run has ended before its crash: %v", err)
	}
	drained(c.program(true, 2))
	drained(c.program(true, 3))
	report, err := askback.Run(t.Context(), c.program(false, 1), dir, silent)
	must.Do(t, err)
	if dropped := report.Totals().Dropped; dropped != inputs/7 {
		t.Errorf("%d dropped", dropped)
	}
	c.check(t, false)
}

// A task without input is at its end at once. That must not end the probation before the other one has failed.
func TestEndOfAFusedSourceIsNoProof(t *testing.T) {
	t.Parallel()
	c := toFiles(t)
	dir, drain := askback.WithDir(t.TempDir()), make(chan struct{})
	must.Do(t, c.runFor(t, c.program(true, 1), func(func()) { close(drain) }, dir, askback.WithDrain(drain, 0)))

	const tasks = 4 * inputFiles
	broken := stream.New("copy")
	numbers := stream.From(broken, "in", files.Read(format.JSON[int64](), c.in)).Parallel(tasks)
	squares := stream.TryMap(numbers, "square", func(context.Context, int64) (Square, error) {
		time.Sleep(100 * time.Millisecond) // a call that takes its time
		return Square{}, bolt.Permanent(errors.New("a bug"))
	})
	stream.To(squares.Drop().Fuse(), "out", c.to.sink()).Fuse()
	_, err := askback.Run(t.Context(), broken, dir, silent)
	if !strings.Contains(fmt.Sprint(err), "the state has not moved") {
		t.Fatalf("want a failed probation, got %v", err)
	}
	must.Get(askback.Run(t.Context(), c.program(true, tasks), dir, silent))
	c.check(t, false)

	_, err = askback.Replay(t.Context(), c.program(true, tasks), "in.0", dir, silent)
	if !strings.Contains(fmt.Sprint(err), "sends nothing to other tasks") {
		t.Errorf("want a replay to be refused, got %v", err)
	}
}

// A savepoint is taken while the database is down. A program with or without Fuse goes on from it, but tuples in flight
// need a channel.
func TestFusedSinkThatIsDownMoves(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for name, way := range map[string]struct{ from, to bool }{
		"stays fused": {true, true}, "is fused": {false, true}, "is parted": {true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			table, saved := newHeldTable(t), filepath.Join(t.TempDir(), "saved")
			c := newCopier(t, table)
			c.saveWhileDown(t, c.program(way.from, 2), table, saved)
			table.Again()
			options := []askback.Option{askback.WithDir(t.TempDir()), askback.WithSavepoint(saved), silent}
			_, err := askback.Run(t.Context(), c.program(way.to, 3), options...)
			if !way.from { // it has left tuples in flight
				if !strings.Contains(fmt.Sprint(err), "run without Fuse") {
					t.Fatalf("want a refusal, got %v", err)
				}
				_, err = askback.Run(t.Context(), c.program(false, 3), options...)
			}
			must.Do(t, err)
			c.check(t, false)
		})
	}
}

func (c *copier) saveWhileDown(t *testing.T, top *stream.Topology, output server, file string) {
	var job askback.Job
	var restarted atomic.Bool
	watch := askback.OnProgress(func(p askback.Progress) {
		if slices.ContainsFunc(p.Tasks, func(i askback.TaskInfo) bool { return i.Problem != nil && i.Restarts > 0 }) {
			restarted.Store(true)
		}
	})
	saved := errors.New("no task has met the outage")
	err := c.runFor(t, top, func(crash func()) {
		defer crash()
		output.Kill()
		if suite.Eventually(10*time.Millisecond, restarted.Load) {
			saved = job.Savepoint(t.Context(), file)
		}
	}, watch, askback.WithJob(&job), askback.WithDir(t.TempDir()))
	if saved != nil || !errors.Is(err, context.Canceled) {
		t.Fatalf("the savepoint: %v; the run: %v", saved, err)
	}
}
