package lifebench

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"
)

// A child is the process of a cluster or of Flink. It ends when its standard input does, so it never
// outlives us.
type child struct {
	cmd   *exec.Cmd
	input io.WriteCloser
	lines chan string // of its output; those that do not fit are dropped
	gone  chan struct{}
}

// launch starts a child. Its end fails the observer.
func launch(o *observer, cmd *exec.Cmd) (*child, error) {
	c := &child{cmd: cmd, lines: make(chan string, 1), gone: make(chan struct{})}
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
		o.fail(fmt.Errorf("the cluster has ended, %v\n%s", cmd.ProcessState, said.Bytes()[max(0, said.Len()-8<<10):]))
	}()
	return c, nil
}

func (c *child) line(ctx context.Context) (string, error) {
	select {
	case line := <-c.lines:
		return line, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

func (c *child) stop() {
	_ = c.input.Close()
	select {
	case <-c.gone:
	case <-time.After(30 * time.Second):
		_ = c.cmd.Process.Kill()
		<-c.gone
	}
}
