//go:build unix

package proc

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// Freeze stops the process where it stands, and returns when nothing in it moves any more. It must
// not be frozen already.
func (p *Process) Freeze() error {
	err := p.cmd.Process.Signal(syscall.SIGSTOP)
	// A signal only begins to stop a process of several threads.
	for status := syscall.WaitStatus(0); (err == nil || err == syscall.EINTR) && !status.Stopped(); {
		_, err = syscall.Wait4(p.PID(), &status, syscall.WUNTRACED, nil)
	}
	return err
}

// KillWithChildren is Kill, on Linux also of the children that have left the process group.
func (p *Process) KillWithChildren() {
	defer p.Kill()
	if p.Freeze() != nil { // frozen, it starts no child and frees no id
		return
	}
	statuses, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is valid
	for _, file := range statuses {
		status, _ := os.ReadFile(file) // a process that has ended has none
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", p.PID())) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// Thaw lets a frozen process go on.
func (p *Process) Thaw() { p.Signal(syscall.SIGCONT) }
