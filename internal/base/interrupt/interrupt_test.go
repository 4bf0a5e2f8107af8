package interrupt_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// As a program of its own, the test prints how far it is, and goes on at each line of its input.
func TestMain(m *testing.M) {
	role := os.Getenv("INTERRUPT_TEST")
	if role == "" {
		os.Exit(m.Run())
	}
	if role == "nohup" {
		signal.Ignore(syscall.SIGHUP)
	} else { // the tests themselves may have been started by nohup
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	in := bufio.NewScanner(os.Stdin)
	ctx := interrupt.Context(context.Background(), syscall.SIGHUP)
	fmt.Println("begun")
	in.Scan()
	fmt.Println("hung up:", ctx.Err() != nil)
	<-ctx.Done()
	fmt.Println("ending")
	in.Scan()
	fmt.Println("clean")
}

// A program is this test as a program.
type program struct {
	*exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func start(t *testing.T, role string) *program {
	t.Helper()
	p := &program{Cmd: exec.CommandContext(t.Context(), os.Args[0])}
	p.Env = append(os.Environ(), "INTERRUPT_TEST="+role)
	in, err := p.StdinPipe()
	must.Do(t, err)
	out, err := p.StdoutPipe()
	must.Do(t, err)
	p.in, p.out = in, bufio.NewScanner(out)
	must.Do(t, p.Start())
	p.says(t, "begun")
	return p
}

func (p *program) says(t *testing.T, want string) {
	t.Helper()
	if p.out.Scan(); p.out.Text() != want {
		t.Fatalf("%q, want %q", p.out.Text(), want)
	}
}

// Signals that follow the first at once do not keep a program from cleaning up.
func TestSignalsOfOneInterruption(t *testing.T) {
	suite.System(t)
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			p := start(t, "program")
			fmt.Fprintln(p.in)
			p.says(t, "hung up: false")
			must.Do(t, p.Process.Signal(s))
			p.says(t, "ending")
			must.Do(t, p.Process.Signal(s))
			fmt.Fprintln(p.in)
			p.says(t, "clean")
			must.Do(t, p.Wait())
		})
	}
}

// A program that nohup has started outlives its terminal.
func TestNohup(t *testing.T) {
	suite.System(t)
	p := start(t, "nohup")
	must.Do(t, p.Process.Signal(syscall.SIGHUP))
	fmt.Fprintln(p.in)
	p.says(t, "hung up: false")
	must.Do(t, p.Process.Signal(syscall.SIGTERM))
	p.says(t, "ending")
	fmt.Fprintln(p.in)
	must.Do(t, p.Wait())
}
