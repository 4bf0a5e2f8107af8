package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// The commits of releases.
const (
	release02 = "2c1d4c47"
	release03 = "b8f39f57"
)

type release struct {
	name, commit string
	format       int
}

// eachRelease runs a test for each release that has savepoints. Release 0.1 has tests of its own.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range []release{{"0.2", release02, 6}, {"0.3", release03, 7}} {
		t.Run(r.name, func(t *testing.T) { test(t, r) })
	}
}

// The fixtures of a released format were written by that release alone.
func TestReleasesWroteTheirFixtures(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		note := filepath.Join(filepath.Dir(fixturePath(r.format, "")), "COMMIT")
		writers := strings.Fields(string(must.Get(os.ReadFile(note))))
		if len(writers) != 1 || !strings.HasPrefix(writers[0], r.commit) {
			t.Errorf("%s names %v, want only %s: a changed encoding needs a new format", note, writers, r.commit)
		}
	})
}

// The lines that the lists of a release had are still in them, and so each package's TestSurface holds them.
func TestSurfaceOfReleases(t *testing.T) {
	suite.System(t)
	eachRelease(t, checkSurface)
}

func checkSurface(t *testing.T, r release) {
	needCommit(t, r.commit)
	for _, path := range strings.Fields(string(output(t, "../..", "git", "ls-tree", "-r", "--name-only", r.commit))) {
		if filepath.Base(path) != "surface.list" {
			continue
		}
		present := strings.Split(string(must.Get(os.ReadFile(filepath.Join("../..", path)))), "\n")
		for line := range strings.SplitSeq(string(output(t, ".", "git", "show", r.commit+":"+path)), "\n") {
			if !strings.HasPrefix(line, "#") && !slices.Contains(present, line) {
				t.Errorf("%s has lost the line %q: restore it", path, line)
			}
		}
	}
}

// This tree takes over a job that was killed just after it began from a savepoint.
func TestUpgradeReleasesLocally(t *testing.T) {
	suite.System(t)
	eachRelease(t, upgradeLocally)
}

func upgradeLocally(t *testing.T, r release) {
	old, present := buildRelease(t, r.commit), buildPresent(t)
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
	if r.format < stored.Format {
		ends("newer format", name)
	}
}

// The processes around a program with state on disk and standbys are replaced, and at last the program.
func TestUpgradeReleasesOnCluster(t *testing.T) {
	suite.System(t)
	eachRelease(t, upgradeOnCluster)
}

func upgradeOnCluster(t *testing.T, r release) {
	old, present := buildRelease(t, r.commit), buildPresent(t)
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
