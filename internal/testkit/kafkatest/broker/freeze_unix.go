//go:build unix

package broker

import (
	"errors"
	"syscall"
)

// Freeze stops the broker where it stands, and returns when nothing in it moves any more. It must
// not be frozen already.
func (p *Process) Freeze() error {
	if p.cmd == nil {
		return errors.New("freeze Kafka: it is dead")
	}
	err := p.cmd.Process.Signal(syscall.SIGSTOP)
	// A signal only begins to stop a process of several threads.
	for status := syscall.WaitStatus(0); (err == nil || err == syscall.EINTR) && !status.Stopped(); {
		_, err = syscall.Wait4(p.Pid(), &status, syscall.WUNTRACED, nil)
	}
	return err
}

// Thaw lets a frozen broker go on.
func (p *Process) Thaw() error {
	if p.cmd == nil {
		return nil
	}
	return p.cmd.Process.Signal(syscall.SIGCONT)
}
