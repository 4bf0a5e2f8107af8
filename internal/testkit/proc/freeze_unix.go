//go:build unix

package proc

import "syscall"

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

// Thaw lets a frozen process go on.
func (p *Process) Thaw() { p.Signal(syscall.SIGCONT) }
