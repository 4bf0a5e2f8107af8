package rig

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"
)

// A Child is a process that takes lines on its standard input and prints lines. It is to end when
// its input does, so that it never outlives its parent.
type Child struct {
	// Lines has its output, and is closed at the end of that. When it is full, the child waits.
	Lines chan string
	// Done is closed when the process has ended.
	Done chan struct{}

	cmd    *exec.Cmd
	input  io.WriteCloser
	stderr Tail
	err    error
}

// Start starts a child. The caller must call Stop or Wait.
func Start(cmd *exec.Cmd) (*Child, error) {
	c := &Child{Lines: make(chan string, 1000), Done: make(chan struct{}), cmd: cmd}
	cmd.Stderr, cmd.WaitDelay = &c.stderr, 5*time.Second
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if c.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a process for the measurement: %w", err)
	}
	go func() {
		defer close(c.Done)
		r := bufio.NewReaderSize(out, 64<<10)
		for line, err := r.ReadString('\n'); err == nil; line, err = r.ReadString('\n') {
			c.Lines <- strings.TrimSpace(line) // never one that a kill has cut short
		}
		close(c.Lines)
		c.err = cmd.Wait()
	}()
	return c, nil
}

// PID returns the id of the process.
func (c *Child) PID() int { return c.cmd.Process.Pid }

// Send writes a line to the child. That fails only if it has ended, which Lines and Done show.
func (c *Child) Send(words ...any) { _, _ = fmt.Fprintln(c.input, words...) }

// Interrupt asks the child to end.
func (c *Child) Interrupt() { _ = c.input.Close() }

// Kill sends SIGKILL. The lines that the child has printed can still be read.
func (c *Child) Kill() { _ = c.cmd.Process.Kill() }

// Wait discards the output until the child has ended, and returns the error of its exit status.
func (c *Child) Wait() error {
	for range c.Lines {
	}
	<-c.Done
	return c.err
}

// Stop interrupts the child, kills it after a time, and waits for its end. A nil child has ended.
func (c *Child) Stop(grace time.Duration) {
	if c != nil {
		c.Interrupt()
		defer time.AfterFunc(grace, c.Kill).Stop()
		_ = c.Wait()
	}
}

// Stderr returns the end of the standard error of a child that has ended.
func (c *Child) Stderr() string { return strings.TrimSpace(string(c.stderr)) }

// Exit waits as Wait does, and returns the exit status with Stderr.
func (c *Child) Exit() string {
	_ = c.Wait()
	return strings.TrimSuffix(fmt.Sprintf("%v: %s", c.cmd.ProcessState, c.Stderr()), ": ")
}

// A Tail keeps the end of what is written to it: a log may be long, and its end names the error.
type Tail []byte

func (t *Tail) Write(p []byte) (int, error) {
	all := append(*t, p...)
	*t = all[max(0, len(all)-8<<10):]
	return len(p), nil
}
