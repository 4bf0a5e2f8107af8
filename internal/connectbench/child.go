package connectbench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"
)

// A child is the process of a job. It ends when its standard input does, so it never outlives us.
type child struct {
	// ctx ends with the process, and its cause says why.
	ctx   context.Context
	cmd   *exec.Cmd
	input io.WriteCloser
	// usages has the answer to a request, and the last report. More would be dropped.
	usages chan usage
	gone   chan struct{}
}

var errEnded = errors.New("the job has ended")

func launch(ctx context.Context, cmd *exec.Cmd) (*child, error) {
	c := &child{cmd: cmd, usages: make(chan usage, 2), gone: make(chan struct{})}
	var said bytes.Buffer
	cmd.Stderr = &said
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
	var end context.CancelCauseFunc
	c.ctx, end = context.WithCancelCause(ctx)
	go func() {
		defer close(c.gone)
		var u usage
		for d := json.NewDecoder(out); d.Decode(&u) == nil && len(c.usages) < cap(c.usages); {
			c.usages <- u
		}
		_, _ = io.Copy(io.Discard, out)
		if err := cmd.Wait(); err != nil {
			end(fmt.Errorf("the job has failed: %w\n%s", err, said.Bytes()[max(0, said.Len()-8<<10):]))
		}
		end(errEnded)
	}()
	return c, nil
}

// usage asks a running child of Askback what it has used.
func (c *child) usage() (usage, error) {
	_, _ = io.WriteString(c.input, "\n") // if it has ended, the context says why
	select {
	case u := <-c.usages:
		return u, nil
	case <-c.ctx.Done():
		return usage{}, context.Cause(c.ctx)
	}
}

// wait returns the usage of a child of Askback whose job ends by itself.
func (c *child) wait() (usage, error) {
	<-c.ctx.Done()
	if err := context.Cause(c.ctx); err != errEnded {
		return usage{}, err
	}
	if len(c.usages) == 0 {
		return usage{}, errors.New("the job has ended without a report")
	}
	return <-c.usages, nil
}

func (c *child) sleep(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}

func (c *child) stop() {
	_ = c.input.Close()
	select {
	case <-c.gone:
	case <-time.After(10 * time.Second):
		_ = c.cmd.Process.Kill()
		<-c.gone
	}
}
