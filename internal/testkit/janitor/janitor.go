//go:build unix

// Package janitor cleans up after a system test, also if the test's process panics, times out or is
// killed. Then no function of t.Cleanup runs, and namespaces, mounts and daemons would stay.
//
// A janitor is a shell that reads a pipe from the test's process, and runs a script when the pipe
// is closed. So the same script cleans up after a test that ends well.
package janitor

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// prelude waits for the end of the pipe. Afterwards nobody may be left to read what the shell prints.
const prelude = `trap '' PIPE
retry() {
	for try in $(seq 600); do "$@" 2>/dev/null && return; sleep 0.05; done
	"$@"
}
read -r end
`

// Start starts a janitor. It runs the script when sweep is called, or when this process ends. The
// script has args as $1, $2 …, and "retry COMMAND …" repeats a command for half a minute until it
// succeeds. Sweep returns when the script has ended, with an error if that has failed.
func Start(script string, args ...string) (sweep func() error, err error) {
	var said bytes.Buffer
	cmd := exec.Command("sh", append([]string{"-c", prelude + script, "janitor"}, args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/", &said, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not reach it
	pipe, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start a janitor: %w", err)
	}
	return func() error {
		_ = pipe.Close()
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("clean up %q: %w: %s", args, err, bytes.TrimSpace(said.Bytes()))
		}
		return nil
	}, nil
}

// After runs a script when the test ends, as t.Cleanup would, or when its process ends. See Start.
func After(t testing.TB, script string, args ...string) {
	t.Helper()
	suite.Uses(t, "a shell")
	sweep, err := Start(script, args...)
	must.Do(t, err)
	t.Cleanup(func() {
		if err := sweep(); err != nil {
			t.Error(err)
		}
	})
}

// Remove is the script that removes the directory $1, in which dying processes may still write.
const Remove = `retry rm -rf "$1"`

// Dir makes a temporary directory that ends with the test. Unlike that of t.TempDir it has a short
// path, and other users may enter it.
func Dir(t testing.TB, prefix string) string {
	t.Helper()
	suite.Uses(t, "a shell")
	dir, err := os.MkdirTemp("", prefix)
	must.Do(t, err)
	After(t, Remove, dir)
	must.Do(t, os.Chmod(dir, 0o755))
	return dir
}
