// Package sample has tests that end in each of the ways that the check must tell apart.
package sample

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// first counts a run in the file that TRIES names, and reports whether it is the first.
func first(t *testing.T) bool {
	before, _ := os.ReadFile(os.Getenv("TRIES"))
	if err := os.WriteFile(os.Getenv("TRIES"), append(before, '.'), 0o600); err != nil {
		t.Fatal(err)
	}
	return len(before) == 0
}

func TestGood(t *testing.T) { first(t) }

func TestLateOnce(t *testing.T) {
	if first(t) {
		t.Run("sub", func(t *testing.T) { suite.OutOfTime(t, "no leader") })
	}
}

func TestLateTwice(t *testing.T) {
	first(t)
	suite.OutOfTime(t, "no leader")
}

func TestWrongOnce(t *testing.T) {
	if first(t) {
		t.Error("a tuple is lost")
	}
}

func TestLateThenWrong(t *testing.T) {
	if first(t) {
		t.Cleanup(func() { t.Error("a tuple is lost") })
		suite.OutOfTime(t, "no leader")
	}
}

func TestLateBesideWrong(t *testing.T) {
	if first(t) {
		t.Run("late", func(t *testing.T) { suite.OutOfTime(t, "no leader") })
		t.Run("wrong", func(t *testing.T) { t.Error("a tuple is lost") })
	}
}

func TestLateThenPanic(t *testing.T) {
	if first(t) {
		t.Run("late", func(t *testing.T) { suite.OutOfTime(t, "no leader") })
		panic("a broken invariant")
	}
}

// TestLeaves leaves a process in a session of its own, and writes its id.
func TestLeaves(t *testing.T) {
	cmd := exec.Command("sleep", "600")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(os.Getenv("TRIES"), []byte(strconv.Itoa(cmd.Process.Pid)), 0o600); err != nil {
		t.Fatal(err)
	}
}
