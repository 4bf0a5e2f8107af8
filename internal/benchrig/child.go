package benchrig

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"
)

// A Child is the process of a job or a cluster. It ends when its standard input does, so it never
// outlives us.
type Child struct {
	cmd   *exec.Cmd
	input io.WriteCloser
	lines chan string // of its output; those that do not fit are dropped
	gone  chan struct{}
}

// Launch starts a child. Its end fails the observer.
func (o *Observer) Launch(cmd *exec.Cmd) (*Child, error) { return Launch(cmd, o.Fail) }

// Launch starts a child, and calls fail when it has ended.
func Launch(cmd *exec.Cmd, fail func(error)) (*Child, error) {
	c := &Child{cmd: cmd, lines: make(chan string, 1), gone: make(chan struct{})}
	var said bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &said, time.Second
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if c.input, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(c.gone)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			select {
			case c.lines <- lines.Text():
			default:
			}
		}
		_ = cmd.Wait() // the state tells it
		fail(fmt.Errorf("the measured system has ended, %v\n%s", cmd.ProcessState, said.Bytes()[max(0, said.Len()-8<<10):]))
	}()
	return c, nil
}

// PID returns the id of the process.
func (c *Child) PID() int { return c.cmd.Process.Pid }

// Request writes a line to the child, and returns its answer.
func (c *Child) Request(ctx context.Context, words ...any) (string, error) {
	_, _ = fmt.Fprintln(c.input, words...) // if it has ended, the context says why
	return c.Line(ctx)
}

// Line waits for a line of its output.
func (c *Child) Line(ctx context.Context) (string, error) {
	select {
	case line := <-c.lines:
		return line, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// Stop ends the child, and waits for that.
func (c *Child) Stop() {
	_ = c.input.Close()
	select {
	case <-c.gone:
	case <-time.After(30 * time.Second):
		_ = c.cmd.Process.Kill()
		<-c.gone
	}
}
