package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The workers of a development cluster that was killed end when the next one starts, and its directory goes.
func TestDevKilled(t *testing.T) {
	suite.System(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", openDir(t))
	at := fmt.Sprintf("127.0.0.1:%d", natstest.FreePort(t))
	killed, out := exec.Command(program, "dev", "--listen", at, "--http", ""), &screen{}
	killed.Stdout, killed.Stderr = out, out
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = killed.Process.Kill() }()
	for deadline := time.Now().Add(30 * time.Second); !strings.Contains(out.String(), "Ctrl-C ends"); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("it is not ready: %s", out)
		}
	}
	u := user{t, []string{"--server", "nats://" + at}}
	u.do("submit", program, "--workers", "2")
	workers := u.described(4).Workers
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	lives := func(pid int) bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err == nil && !strings.Contains(string(stat), ") Z ")
	}
	if len(workers) != 2 || !lives(workers[0].PID) {
		t.Fatalf("the workers %+v should outlive the cluster", workers)
	}
	begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--http", "")
	for _, w := range workers {
		if lives(w.PID) {
			t.Errorf("worker %d still runs", w.PID)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), temporaryDir+"*")); len(left) != 1 {
		t.Errorf("the directories %v are there, want that of the running cluster", left)
	}
}
