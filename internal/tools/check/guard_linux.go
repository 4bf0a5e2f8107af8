package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// guardFlag, as the first argument, makes this program the guard of the command that follows.
const guardFlag = "-guard"

// grace is how long a process may take to end by itself after the tests have.
const grace = 10 * time.Second

func init() {
	if len(os.Args) > 2 && os.Args[1] == guardFlag {
		if err := guard(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// guarded returns a command that also fails if it leaves a process behind, and kills that process.
// The guard is a process of its own, since it waits for every child, which os/exec does not allow.
func guarded(ctx context.Context, args []string) *exec.Cmd {
	return command(ctx, append([]string{"/proc/self/exe", guardFlag}, args...))
}

// yielding returns the arguments of a command that gets a quarter of a processor for which a system test competes.
func yielding(args []string) []string { return append([]string{"nice", "-n", "5"}, args...) }

// cpuTime returns the CPU time of this process and of its descendants that have ended.
func cpuTime() time.Duration {
	var self, children syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &self) // it fails only for wrong arguments
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &children)
	return time.Duration(self.Utime.Nano() + self.Stime.Nano() + children.Utime.Nano() + children.Stime.Nano())
}

// guard runs a command, and adopts the orphans among its descendants. It touches no other process.
func guard(args []string) error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("adopt orphans: %w", err)
	}
	ended, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}

	var errs []error
	var overdue <-chan time.Time
	killing := false
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.ECHILD):
			return errors.Join(errs...)
		case pid == cmd.Process.Pid:
			if overdue = time.After(grace); status != 0 {
				errs = append(errs, errors.New("go test failed"))
			}
		case pid == 0:
			if killing { // again and again: the children of a killed process become ours
				killChildren()
			}
			select {
			case <-ended:
			case <-stop: // the tests get the time to clean up, if the signal has reached them too
				_ = cmd.Process.Signal(os.Interrupt)
				overdue = time.After(grace)
			case <-overdue:
				killing = true
				for _, line := range killChildren() {
					errs = append(errs, fmt.Errorf("a process was left behind, and is now killed: %s", line))
				}
			}
		}
	}
}

// killChildren kills the children of this process, and returns their command lines.
func killChildren() (lines []string) {
	all, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range all {
		status, _ := os.ReadFile(dir + "/status") // a process that has ended has none
		if !bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", os.Getpid())) {
			continue
		}
		line, _ := os.ReadFile(dir + "/cmdline")
		lines = append(lines, strings.TrimSpace(strings.ReplaceAll(string(line), "\x00", " ")))
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	return lines
}
