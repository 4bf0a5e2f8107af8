package compat

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

const release02 = "2c1d4c47"

// What release 0.2 has drained goes on from its log, and so does what it left on disk, with standbys.
func TestFormat6GoesOn(t *testing.T) {
	for fixture, name := range map[string]string{"routes" + savedSuffix: "routes-backtrack", "folds_on_disk-backtrack": "folds_on_disk-backtrack"} {
		t.Run(fixture, func(t *testing.T) {
			t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(6, fixture)))))
			goOn(t, must.Get(scenario.Named(name)), false)
		})
	}
}

// A job whose sink cannot tell how far it has written keeps the earlier routing until its next drain.
func TestSwitchWaitsForUnsureSink(t *testing.T) {
	s := must.Get(scenario.Named("identified-backtrack"))
	for _, format := range []int{1, 6} {
		t.Run(fmt.Sprint("format", format), func(t *testing.T) {
			t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(format, s.Name())))))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			drain := make(chan struct{})
			var passed atomic.Int32
			e := &scenario.Env{Pauses: true, Read: func(_ string, n int64) { // without end
				if n/2 == scenario.Size/2 && passed.Add(1) == 2 {
					close(drain)
				}
			}}
			now, idle := make(chan struct{}), &scenario.Env{Pauses: true, Read: func(string, int64) {}}
			close(now)
			if _, err := askback.Run(ctx, s.Build(idle), append(s.Options(idle), askback.WithDrain(now, 0))...); !errors.Is(err, askback.ErrNotDrained) {
				t.Fatalf("a drain before the job has run: %v", err)
			}
			var log strings.Builder
			must.Get(askback.Run(ctx, s.Build(e), append(s.Options(e), askback.WithDrain(drain, 0), askback.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))...))
			if _, then, _ := strings.Cut(log.String(), "until the next drain"); !strings.Contains(then, "and upgraded") || strings.Contains(then, "not saved") {
				t.Errorf("want a warning, and then the upgrade:\n%s", &log)
			}
			times := map[string]int{}
			for _, line := range must.Get(s.Got(e)) {
				times[scenario.Unstamped(line)]++
			}
			for _, line := range s.Want(scenario.Size) {
				if times[line] != 1 {
					t.Fatalf("line %s is there %d times", line, times[line])
				}
			}
		})
	}
}

// goOn runs the job of the working directory to its end, with standbys.
func goOn(t *testing.T, s scenario.Scenario, pauses bool) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	e := &scenario.Env{Size: scenario.Size, Pauses: pauses, Read: func(source string, n int64) {
		if n == 0 {
			t.Errorf("source %s has begun anew", source)
		}
	}}
	report, err := askback.Run(ctx, s.Build(e).Builder().Standby(), s.Options(e)...)
	if must.Do(t, err); report.Moved {
		t.Error("the state has moved to another log")
	}
	compareResult(t, s, e)
}

// The lines that the lists of release 0.2 had are still in them, and so each package's TestSurface holds them.
func TestSurfaceOfRelease02(t *testing.T) {
	suite.System(t)
	needCommit(t, release02)
	for _, path := range strings.Fields(string(output(t, "../..", "git", "ls-tree", "-r", "--name-only", release02))) {
		if filepath.Base(path) != "surface.list" {
			continue
		}
		present := strings.Split(string(must.Get(os.ReadFile(filepath.Join("../..", path)))), "\n")
		for line := range strings.SplitSeq(string(output(t, ".", "git", "show", release02+":"+path)), "\n") {
			if !strings.HasPrefix(line, "#") && !slices.Contains(present, line) {
				t.Errorf("%s has lost the line %q: restore it", path, line)
			}
		}
	}
}

// This tree takes over a job that was killed just after it began from a savepoint.
func TestUpgradeRelease02Locally(t *testing.T) {
	suite.System(t)
	old, present := buildRelease(t, release02), buildPresent(t)
	const name = "routes-backtrack"
	program := filepath.Join(old, "program")
	ends := func(want string, args ...string) {
		t.Helper()
		said, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
		if err == nil || !strings.Contains(string(said)+err.Error(), want) {
			t.Fatalf("%v, want %q:\n%s", err, want, said)
		}
	}
	t.Chdir(t.TempDir())
	must.Do(t, os.Mkdir("out", 0o755))
	output(t, ".", program, "-drain", "-pauses", name)
	// A look by the new command does not shut the release out.
	output(t, ".", filepath.Join(present, "askback"), "savepoint", "--dir", "store", "copy")
	output(t, ".", filepath.Join(old, "askback"), "state", "--dir", "store", "totals")

	must.Do(t, os.RemoveAll("store"))
	ends("signal: killed", "-drain", "-pauses", "-from", "copy", name)
	goOn(t, must.Get(scenario.Named(name)), true)
	ends("newer format", name)
}

// The processes around a program with state on disk and standbys are replaced, and at last the program.
func TestUpgradeRelease02OnCluster(t *testing.T) {
	suite.System(t)
	old, present := buildRelease(t, release02), buildPresent(t)
	s := newSite(t)
	s.makeSecretsKey(old)
	s.startOpen(old)
	const name, size = "guarded", 100_000 // seven minutes, unless it hurries
	s.submit(old, filepath.Join(old, "program"), name, size)
	goesOn := func() {
		t.Helper()
		lines := written(s.shows(present, name, "lines", func(d *view.Description) bool { return written(d) > 0 }))
		s.shows(old, name, "more lines, and standbys", func(d *view.Description) bool {
			return written(d) != lines && len(d.Standbys) > 0 && !slices.ContainsFunc(d.Standbys, func(b view.Standby) bool { return b.State != "ready" })
		})
	}
	goesOn()

	// The new nimbus writes records for the old supervisors, and makes logs and stores for the old program.
	s.replace(present, "nimbus")
	s.awaitUp(present)
	s.ask(present, "savepoint", name, "saved")
	s.ask(present, "rebalance", name, "--parallel", "totals=3")
	goesOn()
	for _, supervisor := range supervisors {
		s.replace(present, "supervisor-"+supervisor)
		s.awaitUp(present)
	}

	s.write("word", scenario.Secret, 0o600)
	s.ask(present, "upgrade", name, filepath.Join(present, "program"), "--secrets-key", "keys/secrets.pub", "--secret-file", "word=word")
	goesOn()
	s.ask(present, "rollback", name)
	goesOn()
	must.Do(t, s.resume(present, present, name, size))
	goesOn()
	s.finish(present, name, size)
}
