package deploy_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/compat/deploy"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
)

// runUntil runs a version until so many values have passed, and drains it. It kills a task when the drain has begun.
func runUntil(t *testing.T, dir string, version, values int64, s strategy.Strategy, victim string) {
	t.Helper()
	var passed atomic.Int64
	var control *faults.Controller
	start := make(chan struct{})
	j := deploy.Job{Dir: dir, Version: version, Rate: 50_000, Pass: func(context.Context, int64) error {
		if passed.Add(1) == values {
			close(start)
			if victim != "" {
				control.Kill(must.Get(msgid.ParseAlias(victim)))
			}
		}
		return nil
	}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	report, err := askback.Run(ctx, j.Topology(), askback.WithDir(dir+"/store"), askback.WithStrategy(s), askback.WithDrain(start, 0),
		askback.WithSnapshotEvery(time.Hour), askback.WithAckWindow(1000), faults.Control(func(c *faults.Controller) { control = c }))
	must.Do(t, err)
	if !report.Drained {
		t.Fatal("the report does not say that the run was drained")
	}
}

// After each drain the other version goes on, whichever task is killed meanwhile, and no snapshot interval is waited for.
func TestDrainAndChange(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier, strategy.Ack} {
		t.Run(s.String(), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			victims := []string{"", "in.0", "sum.1", "window.0", "out.0", ""}
			if s == strategy.Ack { // a kill doubles tuples
				victims = []string{"", "", ""}
			}
			runs := nightly.Pick(len(victims), 40)
			for n := range runs {
				runUntil(t, dir, int64(1+n%2), 1500, s, victims[n%len(victims)])
				if switches, err := deploy.Check(dir); err != nil || switches != n && s != strategy.Barrier { // a kill may roll a whole run back
					t.Fatalf("after run %d: %d switches, %v", n, switches, err)
				}
			}
		})
	}
}

// A drain that is cut short says so, with the task that it waited for. The same version then drains the log without
// reading on, and the other one goes on.
func TestDrainCutShort(t *testing.T) {
	for name, limit := range map[string]time.Duration{"time limit": 50 * time.Millisecond, "context canceled": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			start := make(chan struct{})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			held := sync.OnceFunc(func() {
				if close(start); limit == 0 {
					cancel()
				}
			})
			j := deploy.Job{Dir: dir, Version: 1, Rate: 50_000, Pass: func(ctx context.Context, i int64) error {
				if i < 2500 {
					return nil
				}
				held()
				<-ctx.Done()
				return ctx.Err()
			}}
			report, err := askback.Run(ctx, j.Topology(), askback.WithDir(dir+"/store"), askback.WithDrain(start, limit), askback.WithSnapshotEvery(5*time.Millisecond))
			if !errors.Is(err, askback.ErrNotDrained) || report.Drained || !strings.Contains(err.Error(), "not clean") || !strings.Contains(err.Error(), name) {
				t.Fatalf("drained: %v, %v", report.Drained, err)
			}
			if limit > 0 && !strings.Contains(err.Error(), "task sum.") {
				t.Errorf("no task of the operator that holds it up is named: %v", err)
			}

			j.Pass = nil
			var read []uint64
			for range 2 {
				report, err = askback.Run(t.Context(), j.Topology(), askback.WithDir(dir+"/store"), askback.WithDrain(start, 0))
				must.Do(t, err)
				read = append(read, report.Tasks[0].Counts.Emitted)
			}
			if read[1] != 0 {
				t.Errorf("the source has emitted %v tuples in two drains: want none in the second", read)
			}
			runUntil(t, dir, 2, 1500, strategy.Backtrack, "")
			if _, err := deploy.Check(dir); err != nil {
				t.Error(err)
			}
		})
	}
}

// The comparison notices a line that is lost, doubled, or made by two versions.
func TestCheck(t *testing.T) {
	for text, ok := range map[string]bool{
		"000000000000 1 1 1\n000000000001 2 2 3\n": true,
		"000000000000 1 1 1\n000000000002 1 1 3\n": false,
		"000000000000 1 1 1\n000000000000 1 1 1\n": false,
		"000000000000 1 1 1\n000000000001 1 2 2\n": false,
		"000000000000 1 1 2\n":                     false,
	} {
		dir := t.TempDir()
		must.Do(t, os.WriteFile(filepath.Join(dir, "sums.0"), []byte(text), 0o644))
		if _, err := deploy.Check(dir); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
}
