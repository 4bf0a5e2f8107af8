//go:build unix

package janitor_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/suite"
)

// A directory is removed although the process of its test is killed.
func TestKilled(t *testing.T) {
	suite.System(t)
	if os.Getenv("JANITOR_TEST_VICTIM") != "" {
		fmt.Println(janitor.Dir(t, "victim-"))
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	temp := t.TempDir()
	victim := exec.Command(os.Args[0], "-test.run=^TestKilled$")
	victim.Env = append(os.Environ(), "JANITOR_TEST_VICTIM=1", "TMPDIR="+temp)
	out, err := victim.Output()
	dir := strings.TrimSpace(string(out))
	if err == nil || !strings.HasPrefix(dir, temp) {
		t.Fatalf("the victim has ended with %v, and printed %q", err, out)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s is still there", dir)
		}
	}
}

// A script that fails is reported with what it has printed.
func TestScriptFails(t *testing.T) {
	suite.System(t)
	sweep, err := janitor.Start(`echo "$1 is busy" >&2; false`, "it")
	if err != nil {
		t.Fatal(err)
	}
	if err := sweep(); err == nil || !strings.Contains(err.Error(), "it is busy") {
		t.Errorf("error %v, want what the script has printed", err)
	}
}
