package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// markedFiles is how many files with a byte order mark the program of package marks reads. A last one is in UTF-16.
const markedFiles = 1500

// A desk is the working directory of that program.
type desk struct {
	*testing.T
	dir string
}

func newDesk(t *testing.T) desk {
	d := desk{t, t.TempDir()}
	must.Do(t, os.Mkdir(filepath.Join(d.dir, "in"), 0o755))
	for i := range markedFiles {
		must.Do(t, os.WriteFile(filepath.Join(d.dir, "in", fmt.Sprintf("%04d", i)), fmt.Appendf(nil, "\ufeff%d\n", i), 0o644))
	}
	must.Do(t, os.WriteFile(filepath.Join(d.dir, "in", "wide"), []byte("\xff\xfeo\x00k\x00\n\x00"), 0o644))
	return d
}

// anyStatus is an exit status that is not checked.
const anyStatus = -2

// run expects an exit status, -1 for a kill, and returns what the program has printed.
func (d desk) run(program, die string, status int, args ...string) string {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, append(args, "--dir", "store")...)
	cmd.Dir, cmd.Env = d.dir, append(os.Environ(), "DIE="+die)
	said, err := cmd.CombinedOutput()
	if ctx.Err() != nil || status != anyStatus && cmd.ProcessState.ExitCode() != status {
		d.Fatalf("%v, want exit status %d:\n%s", err, status, said)
	}
	return string(said)
}

// crash leaves a log from which lines must be read again. The next program shows that: it reads one, though it only drains.
func (d desk) crash(program, next string) {
	d.Helper()
	for range 10 {
		d.run(program, "stored", -1)
		if strings.Contains(d.run(next, "read", anyStatus, "--drain"), "reads ") {
			return
		}
		for _, name := range must.Get(filepath.Glob(filepath.Join(d.dir, "[os]*"))) { // the output and the store
			must.Do(d, os.RemoveAll(name))
		}
	}
	d.Fatal("no log had a line to repeat")
}

// switches checks that the output has some lines in one form, and all the rest in another.
func (d desk) switches(before, after string) {
	d.Helper()
	lines := strings.Split(string(must.Get(os.ReadFile(filepath.Join(d.dir, "out")))), "\n")
	if len(lines) != markedFiles+2 || lines[markedFiles] != strings.Replace(after, "%d", "ok", 1) {
		d.Fatalf("%d lines, which end with %q", len(lines), lines[max(0, len(lines)-3):])
	}
	form := before
	for i, line := range lines[:markedFiles] {
		if i > 0 && line != fmt.Sprintf(form, i) {
			form = after
		}
		if want := fmt.Sprintf(form, i); line != want {
			d.Fatalf("line %d is %s, want %s", i, line, want)
		}
	}
}

// Release 0.1 is killed while it reads files that this one reads otherwise. Its lines are repeated as it read
// them, and the rest is read by the new rules.
func TestRulesChangeAtADrain(t *testing.T) {
	suite.System(t)
	t.Parallel()
	old, present := filepath.Join(buildRelease(t, release01), "marks"), filepath.Join(buildPresent(t), "marks")

	d := newDesk(t)
	d.crash(old, present)
	d.run(present, "", 0)
	d.switches(`"\ufeff%d"`, `"%d"`)
	d.run(old, "", 1)
}

// Other arguments are told from an operator that is not deterministic, and the way out works.
func TestChangedCommandIsToldTheWayOut(t *testing.T) {
	suite.System(t)
	t.Parallel()
	program := filepath.Join(buildPresent(t), "marks")

	d := newDesk(t)
	d.crash(program, program)
	if said := d.run(program, "", 1, "--before", "+"); !strings.Contains(said, "this program differs") || strings.Contains(said, "clock") {
		t.Errorf("a changed program says: %s", said)
	}
	d.run(program, "", 0, "--drain")
	d.run(program, "", 0, "--before", "+")
	d.switches(`"%d"`, `+"%d"`)
}
