package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// The manual pages have each command with its flags, and are free of errors; the completions are scripts that bash reads.
func TestManuals(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	if _, _, err := compared(t.Context(), "manuals", dir); err != nil {
		t.Fatal(err)
	}
	for program, want := range map[string]string{
		"askback": `\-\-workers`, "nimbus": `\-\-task\-log\-size`, "supervisor": `\-\-spare\-workers`,
	} {
		page := filepath.Join(dir, "man/man1", program+".1")
		text, err := os.ReadFile(page)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v, or %s is missing", page, err, want)
		}
		for _, check := range [][]string{{"groff", "-Kutf8", "-man", "-Tutf8", "-ww", "-z", page}, {"bash", "-n", filepath.Join(dir, "bash-completion/completions", program)}} {
			if _, err := exec.LookPath(check[0]); err != nil {
				continue // the content is checked without it
			}
			if out, err := exec.Command(check[0], check[1:]...).CombinedOutput(); err != nil || len(out) > 0 {
				t.Errorf("%v: %v\n%.1000s", check, err, out)
			}
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, "man/man1/askback.1"))
	for _, c := range root().Commands() {
		if err != nil || c.IsAvailableCommand() && !strings.Contains(string(text), ".SH ASKBACK "+strings.ToUpper(roff(c.Name()))+"\n") {
			t.Errorf("%v: askback.1 has no section for %s", err, c.Name())
		}
	}
}
