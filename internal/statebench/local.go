package statebench

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/benchrig"
)

// The requests to a local run.
const (
	killRequest    = "kill"
	profileRequest = "profile" // begins a CPU profile
	saveRequest    = "save"    // ends it, and writes the profiles; their path follows
)

// A local is a local run of the job, with its embedded server.
type local struct {
	*benchrig.Child
	seen *benchrig.Observer
}

func startLocal(t *trial) (system, error) {
	c, err := t.seen.Launch(exec.Command(t.Self, role{Job: t.job(), Dir: filepath.Join(t.dir, "run")}.args()...))
	return &local{c, t.seen}, err
}

func (*local) settle() error               { return nil }
func (l *local) processes() ([]int, error) { return []int{l.PID()}, nil }
func (l *local) kill() error               { return l.ask(killRequest) }

func (l *local) profile(path string, _ time.Duration, phase func() error) error {
	return inTurn(func() error { return l.ask(profileRequest) }, phase, func() error { return l.ask(saveRequest, path) })
}

func (l *local) ask(words ...any) error {
	_, err := l.Request(l.seen.Ctx, words...)
	return err
}

// serveLocal is the process of a local. A request that fails ends it.
func serveLocal(ctx context.Context, r role, requests <-chan string) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var control atomic.Pointer[faults.Controller]
	running.Go(func() {
		_, err := askback.Run(ctx, r.Job.topology(), askback.WithDir(r.Dir), faults.Control(control.Store),
			askback.OnEvent(func(e askback.Event) { fmt.Fprintln(os.Stderr, e) }))
		end(err)
	})
	var cpu bytes.Buffer
	for {
		var request string
		select {
		case request = <-requests:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		var err error
		switch verb, path, _ := strings.Cut(request, " "); verb {
		case killRequest:
			if c := control.Load(); c == nil || !c.Kill(keyedTask) {
				err = fmt.Errorf("task %v does not run", keyedTask)
			}
		case profileRequest:
			cpu.Reset()
			err = pprof.StartCPUProfile(&cpu)
		case saveRequest:
			pprof.StopCPUProfile()
			heap, failed := profile.Take(ctx, profile.Query{Kind: profile.Heap})
			err = cmp.Or(failed, saveProfile(path, profile.CPU, cpu.Bytes()), saveProfile(path, profile.Heap, heap))
		}
		if err != nil {
			return err
		}
		fmt.Println("done")
	}
}
