// Package proc runs the processes of the kits: servers that tests wait for, freeze and kill.
package proc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"
)

// A Process is a command that has been started.
type Process struct {
	cmd     *exec.Cmd
	pidFile string
	ended   chan struct{}
}

// Start starts a command. Unless pidFile is empty, that file has the id of the process until End,
// for a janitor.
func Start(cmd *exec.Cmd, pidFile string) (*Process, error) {
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd, pidFile, make(chan struct{})}
	go func() {
		_ = cmd.Wait() // it was killed, or has printed the reason
		close(p.ended)
	}()
	if pidFile != "" {
		if err := os.WriteFile(pidFile, fmt.Append(nil, p.PID()), 0o600); err != nil {
			p.Kill()
			return nil, err
		}
	}
	return p, nil
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Signal sends a signal to the process alone, unless it has ended.
func (p *Process) Signal(sig os.Signal) { _ = p.cmd.Process.Signal(sig) }

// End sends a signal, and returns when the process has ended. It may be repeated.
func (p *Process) End(by os.Signal) {
	p.Signal(by)
	_ = os.Remove(p.pidFile)
	<-p.ended
}

// Kill ends the process as kill -9 does.
func (p *Process) Kill() { p.End(os.Kill) }

// Await polls until the process is ready. If it or ctx ends first, the process is killed.
func (p *Process) Await(ctx context.Context, every time.Duration, ready func() bool) (err error) {
	for err == nil {
		select {
		case <-p.ended:
			err = fmt.Errorf("it has ended: %v", p.cmd.ProcessState)
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(every):
			if ready() {
				return nil
			}
		}
	}
	p.Kill()
	return err
}
