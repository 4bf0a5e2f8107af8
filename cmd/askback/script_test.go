package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// interpret is the first argument of a test binary that a script has started. The second is the script.
const interpret = "interpret"

// script returns a program of one line that runs the test binary. A cluster hashes a program four
// times when it is submitted, and again at each start of a worker: for the binary, that is most of
// the work of a test. TestDev, TestDevKilled and TestSecured submit the binary itself.
func script(t *testing.T) string {
	t.Helper()
	dir := openDir(t)
	self, binary, path := must.Get(os.Executable()), filepath.Join(dir, "binary"), filepath.Join(dir, "script")
	if os.Link(self, binary) != nil { // workers of another user cannot enter its directory
		must.Do(t, exec.Command("cp", self, binary).Run())
	}
	must.Do(t, os.Chmod(binary, 0o755))
	syscall.ForkLock.RLock() // the child of another test would stay a writer until it executes
	defer syscall.ForkLock.RUnlock()
	must.Do(t, os.WriteFile(path, []byte("#!"+binary+" "+interpret+"\n"), 0o755))
	return path
}
