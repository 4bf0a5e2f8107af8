package daemon_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// exposure bounds the score of systemd-analyze security, in tenths: 0 is the best, 100 the worst. The supervisor starts workers as
// another user, which takes rights that the others do without.
var exposure = map[string]string{"askback-server": "15", "askback-nimbus": "15", "askback-supervisor": "40", "askback-workers": "25"}

// The units for systemd are valid, and grant little.
func TestUnits(t *testing.T) {
	suite.System(t)
	tool, err := exec.LookPath("systemd-analyze")
	if err != nil {
		suite.Lacks(t, "there is no systemd-analyze: install systemd")
	}
	dir := t.TempDir()
	program := filepath.Join(dir, "program")
	must.Do(t, os.WriteFile(program, []byte("#!/bin/sh\n"), 0o755))
	units, err := filepath.Glob("../../../deploy/systemd/*.service")
	if must.Do(t, err); len(units) != len(exposure) {
		t.Fatalf("%d units, want %d", len(units), len(exposure))
	}
	for _, path := range units {
		text, err := os.ReadFile(path)
		must.Do(t, err)
		// The programs need not be installed here.
		unit := strings.NewReplacer("/usr/local/bin/askback", program, "/usr/local/bin/nimbus", program, "/usr/local/bin/supervisor", program, "/bin/sleep", program).Replace(string(text))
		if strings.Count(unit, program) != 1 {
			t.Errorf("%s starts another program than those of the release", path)
		}
		must.Do(t, os.WriteFile(filepath.Join(dir, filepath.Base(path)), []byte(unit), 0o644))
	}
	for _, path := range units { // when all are there, since one requires another
		copied := filepath.Join(dir, filepath.Base(path))
		name := strings.TrimSuffix(filepath.Base(path), ".service")
		for _, args := range [][]string{{"verify", "--man=no", copied}, {"security", "--offline=true", "--no-pager", "--threshold=" + exposure[name], copied}} {
			out, err := exec.Command(tool, args...).CombinedOutput()
			if err != nil || args[0] == "verify" && len(out) > 0 { // it warns of unknown keys, and succeeds
				t.Errorf("systemd-analyze %s of %s: %v\n%s", args[0], name, err, out)
			}
		}
	}
}

// systemd makes the users that the units run as.
func TestSysusers(t *testing.T) {
	suite.System(t)
	tool, err := exec.LookPath("systemd-sysusers")
	if err != nil {
		suite.Lacks(t, "there is no systemd-sysusers: install systemd")
	}
	root := t.TempDir()
	must.Do(t, os.Mkdir(filepath.Join(root, "etc"), 0o755))
	file, err := filepath.Abs("../../../deploy/systemd/askback.sysusers")
	must.Do(t, err)
	out, err := exec.Command(tool, "--root="+root, file).CombinedOutput()
	made, _ := os.ReadFile(filepath.Join(root, "etc", "passwd"))
	for _, user := range []string{"askback:", "askback-worker:"} {
		if err != nil || !strings.Contains("\n"+string(made), "\n"+user) {
			t.Errorf("there is no user %s %v\n%s%s", user, err, out, made)
		}
	}
}
