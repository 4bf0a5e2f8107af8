package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
)

func TestEditLoadsWhatStatePrints(t *testing.T) {
	dir := t.TempDir()
	was, other, now, lines := filepath.Join(dir, "was"), filepath.Join(dir, "other"), filepath.Join(dir, "now"), filepath.Join(dir, "lines")
	must.Get(savepoint.File(was).Write(t.Context(), savedWords{"the", "wrong"}))
	must.Get(savepoint.File(other).Write(t.Context(), savedWords{"the", "\x1b\n", "\x00", "0xff"}))
	run := func(status int, args ...string) string {
		t.Helper()
		out, _, err := compared(t.Context(), args...)
		if exitStatus(err) != status {
			t.Fatalf("%q: %v", args, err)
		}
		return out
	}
	want := run(0, "state", "--savepoint", other, "last", "--json")
	must.Do(t, os.WriteFile(lines, []byte(want+`{"key":"a","value":"a","grup":1}`), 0o600))
	run(exitError, "edit", was, now, "last", "--load", lines)
	run(exitUsage, "edit", was, now, "last")
	must.Do(t, os.WriteFile(lines, []byte(want), 0o600))
	if out := run(0, "edit", was, now, "last", "--load", lines, "--delete-key", "wrong"); !strings.HasSuffix(out, ": 1 deleted, 3 added, 1 replaced\n") {
		t.Error(out)
	}
	if got := run(0, "state", "--savepoint", now, "last", "--json"); got != want {
		t.Errorf("%swant\n%s", got, want)
	}
	run(exitError, "edit", was, now, "last", "--clear") // the file exists
}
