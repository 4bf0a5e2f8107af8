package compat

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/strategy"
)

const (
	savedSuffix = ".saved" // of a fixture's name
	savedFile   = "savepoint"
)

// saves reports whether a scenario has a fixture with a savepoint. That does not depend on the strategy, nor on
// where the state is.
// In formats 5 and 6 no new job could have the steps of "waits", and the sink of "identified" knows only one plan.
func saves(s scenario.Scenario) bool {
	if s.Shape == "dormant" { // TestRollbackFormat8 drains its other fixture
		return false
	}
	if s.Begin != nil { // a drain has nothing beside it
		return false
	}
	return s.Strategy == strategy.Backtrack && s.Outside != scenario.NATS && s.Shape != "waits" && s.Shape != "identified" && !s.Files && !s.OnDisk
}

// savedScenario returns the scenario of such a fixture.
func savedScenario(name string) (s scenario.Scenario, ok bool) {
	if shape, ok := strings.CutSuffix(name, savedSuffix); ok {
		return must.Get(scenario.Named(shape + "-backtrack")), true
	}
	return s, false
}

// runSaved returns what a scenario leaves when it is drained, with a savepoint of that.
func runSaved(t *testing.T, bin string, s scenario.Scenario, pg *pgtest.Server) []byte {
	dir := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(dir, "out"), 0o755))
	args, stop := startOutside(t, bin, dir, s, pg)
	output(t, dir, slices.Concat([]string{filepath.Join(bin, "program"), "-drain"}, args, []string{s.Name()})...)
	output(t, dir, filepath.Join(bin, "askback"), "savepoint", "--dir", "store", savedFile)
	stop()
	return pack(t, dir)
}

func TestSavepoints(t *testing.T) { beginAll(t, nil) }

func TestSavepointsPostgres(t *testing.T) {
	suite.System(t)
	beginAll(t, pgtest.StartLogical(t))
}

// beginAll begins from the savepoints of all formats: those that need PostgreSQL, or with nil the others.
func beginAll(t *testing.T, pg *pgtest.Server) {
	paths := must.Get(filepath.Glob("testdata/format*/*" + savedSuffix + ".tar.gz"))
	if len(paths) == 0 {
		t.Fatal("testdata has no savepoints")
	}
	for _, path := range paths {
		if s, _ := savedScenario(strings.TrimSuffix(filepath.Base(path), ".tar.gz")); (s.Outside == scenario.Postgres) == (pg != nil) && sampled(path) {
			t.Run(filepath.Base(filepath.Dir(path))+"/"+s.Shape, func(t *testing.T) { beginFrom(t, s, must.Get(os.ReadFile(path)), pg) })
		}
	}
}

// beginFrom runs a fixture to its end from its file, and again from the savepoint in its directory.
func beginFrom(t *testing.T, s scenario.Scenario, fixture []byte, pg *pgtest.Server) {
	for _, fromFile := range []bool{true, false} {
		var early atomic.Bool
		e := &scenario.Env{Size: scenario.Size, Read: func(_ string, n int64) {
			if n == 0 {
				early.Store(true)
			}
		}}
		t.Chdir(unpack(t, fixture))
		restoreOutside(t, s, e, pg)
		from := askback.WithWriteAgain(cmp.Or(map[string]string{"files": "json"}[s.Shape], "out")) // any choice makes the state move
		if fromFile {
			must.Do(t, os.RemoveAll("store"))
			from = askback.WithSavepoint(savedFile)
		}
		options := []askback.Option{from}
		if fromFile && s.Outside == scenario.Services { // an HTTP sink cannot tell that a file is the newest savepoint
			options = append(options, askback.WithWriteAgain("posts"))
		}
		report := runToEnd(t, s, e, options...)
		if !report.Moved || early.Load() || report.Totals().Dropped != s.Dropped {
			t.Errorf("moved: %v; a source began at its first value: %v; %d tuples dropped, want %d", report.Moved, early.Load(), report.Totals().Dropped, s.Dropped)
		}
		if flown := strings.Contains(fmt.Sprint(report.Changes), "tuples in flight"); flown != s.Fails {
			t.Errorf("tuples in flight: %v, want %v: %v", flown, s.Fails, report.Changes)
		}
		compareResult(t, s, e)
	}
}

// What release 0.1 left at a kill is drained by the same program, and then goes to other numbers of tasks.
func TestRescaleFormat1(t *testing.T) { rescale(t, 1, "-backtrack") }

// What release 0.2 has drained needs the same program first too, since its state cannot be compared with another.
func TestRescaleFormat6(t *testing.T) { rescale(t, 6, savedSuffix) }

// What release 0.3 has drained goes to other numbers of tasks at once.
func TestRescaleFormat7(t *testing.T) { rescale(t, 7, savedSuffix) }

func rescale(t *testing.T, format int, suffix string) {
	for shape, steps := range map[string]map[string]int{
		"windows": {"tumbling": 3, "hopping": 2, "sessions": 3, "revised": 2, "greatest": 3, "combined": 2},
		"joins":   {"between": 3, "same": 2, "enrich": 3},
	} {
		t.Run(shape, func(t *testing.T) {
			s := must.Get(scenario.Named(shape + "-backtrack"))
			t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(format, shape+suffix)))))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			e, now := &scenario.Env{Size: scenario.Size, Read: func(string, int64) {}}, make(chan struct{})
			close(now)
			if format == 6 {
				_, err := askback.Run(ctx, s.Build(e).Builder().Rescale(steps), s.Options(e)...)
				if err == nil || !strings.Contains(err.Error(), "build the unchanged program with this release") {
					t.Fatalf("%v, want a refusal of the changed plan", err)
				}
			}
			draining := append(s.Options(e), askback.WithDrain(now, 0))
			if format <= 6 && !must.Get(askback.Run(ctx, s.Build(e), draining...)).Drained {
				t.Fatal("the input has ended before the drain")
			}
			report := must.Get(askback.Run(ctx, s.Build(e).Builder().Rescale(steps), s.Options(e)...))
			for step := range steps {
				if !slices.ContainsFunc(report.Changes, func(c askback.Change) bool { return c.Step == step && c.Action == "rescaled" }) {
					t.Errorf("%s is not rescaled: %v", step, report.Changes)
				}
			}
			compareResult(t, s, e)
		})
	}
}
