package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// The commits of releases.
const (
	release01 = "1dc1913"
	release02 = "2c1d4c47"
	release03 = "b8f39f57"
	release04 = "6d7d0e0a"
)

// This tree takes over a job that was killed just after it began from a savepoint.
func TestUpgradeReleasesLocally(t *testing.T) {
	suite.System(t)
	for name, release := range map[string]string{"0.2": release02, "0.3": release03, "0.4": release04} {
		t.Run(name, func(t *testing.T) { upgradeLocally(t, release) })
	}
}

func upgradeLocally(t *testing.T, release string) {
	old := buildRelease(t, release)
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
	output(t, ".", filepath.Join(old, "askback"), "savepoint", "--dir", "store", "copy")

	must.Do(t, os.RemoveAll("store"))
	ends("signal: killed", "-drain", "-pauses", "-from", "copy", name)
	goOn(t, must.Get(scenario.Named(name)), true)
	ends("newer format", name)
}
