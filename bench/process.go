package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// start starts a process that measures.
func (c *Comparison) start(s *Spec) (*rig.Child, error) {
	spec, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	p, err := rig.Start(exec.Command(c.Measurer[0], c.Measurer[1:]...))
	if err == nil {
		p.Send(string(spec))
	}
	return p, err
}

// serve starts a process that is a NATS server, and returns its URL.
func (c *Comparison) serve(dir, listen string) (*rig.Child, string, error) {
	p, err := rig.Start(exec.Command(c.Server[0], append(slices.Clone(c.Server[1:]), dir, listen)...))
	if err != nil {
		return nil, "", err
	}
	url, ok := <-p.Lines
	if !ok {
		return nil, "", fmt.Errorf("the NATS server did not start: %s", p.Exit())
	}
	return p, url, nil
}

// Measured is the whole of a process that measures: it reads what to do, and measures until that is done or its
// standard input ends. Ctrl-C is for the process that has started it.
func Measured(in io.Reader, out io.Writer) error {
	signal.Ignore(os.Interrupt)
	d := json.NewDecoder(in)
	s := new(Spec)
	if err := d.Decode(s); err != nil {
		return fmt.Errorf("bench: this process is started by askback bench: %w", err)
	}
	return Measure(untilEnd(in), s, out)
}

// ServeNATS is the whole of a process that is a NATS server: it prints its URL, and ends when its standard input
// does.
func ServeNATS(dir, listen string, in io.Reader, out io.Writer) error {
	signal.Ignore(os.Interrupt)
	s, err := embed.Start(embed.Options{Dir: dir, Listen: listen, SyncInterval: 5 * time.Second})
	if err != nil {
		return err
	}
	fmt.Fprintln(out, s.URL())
	<-untilEnd(in).Done()
	return s.Stop()
}

// untilEnd returns a context that ends with a reader.
func untilEnd(in io.Reader) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
	}()
	return ctx
}
