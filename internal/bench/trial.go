package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/bench/rig"
)

// A trial is a measurement under way. As with testing.T, a failure ends the goroutine that has met
// it, so its methods are for the script and for the goroutines of running. The first failure is the
// trial's error: those that follow from it, such as a cancelled call, would only hide it.
type trial struct {
	*runner
	ctx      context.Context // ends at the first failure, which is its cause
	fail     context.CancelCauseFunc
	name     string
	dir      string // for its files
	doing    string // the script's step, for its error
	began    time.Time
	running  sync.WaitGroup // goroutines that end with ctx
	cleanups cleanups
	over     atomic.Bool // the script has ended
}

// patience is how long a step may take that is not measured, and a job may deliver nothing.
const patience = 2 * time.Minute

// try runs a script, and returns when all that it has started has ended.
func (r *runner) try(m measurement) error {
	t := &trial{runner: r, name: m.name, began: time.Now()}
	if t.ctx, t.fail = context.WithCancelCause(r.ctx); m.limit > 0 {
		defer time.AfterFunc(m.limit, func() { t.fail(fmt.Errorf("it has not ended within %v", m.limit)) }).Stop()
	}
	var script sync.WaitGroup
	script.Go(func() {
		t.dir = t.tempDir(&t.cleanups)
		m.script(t)
	})
	script.Wait()
	t.over.Store(true)
	err := context.Cause(t.ctx)
	if err != nil && t.doing != "" {
		err = fmt.Errorf("%s: %w", t.doing, err)
	}
	defer t.running.Wait()
	defer t.fail(nil) // not earlier: a job ends sooner while its observer is there
	return errors.Join(err, t.cleanups.run())
}

// check ends the caller at an error, or if the trial has failed elsewhere.
func (t *trial) check(err error) {
	if err != nil || t.ctx.Err() != nil {
		t.fail(err)
		runtime.Goexit()
	}
}

// expect fails the trial and ends the caller, unless a condition holds.
func (t *trial) expect(holds bool, format string, args ...any) {
	if !holds {
		t.check(fmt.Errorf(format, args...))
	}
}

func (t *trial) sleep(d time.Duration) { t.check(retry.Sleep(t.ctx, d)) }

// await polls a condition, for as long as the largest state may take to load.
func (t *trial) await(what string, holds func() bool) {
	t.poll(what, 50*time.Millisecond, 5*time.Minute, holds)
}

func (t *trial) poll(what string, every, limit time.Duration, holds func() bool) {
	for began := time.Now(); !holds(); t.sleep(every) {
		t.expect(time.Since(began) < limit, "waited %v for %s", limit, what)
	}
}

// say prints a line of progress.
func (t *trial) say(format string, args ...any) {
	fmt.Fprintf(t.progress, "%-32s %4.0f s  %s\n", t.name, time.Since(t.began).Seconds(), fmt.Sprintf(format, args...))
}

// shared returns the name of an input that lasts until the end of the run. The first trial that
// needs it creates it, in a directory of its own.
func (t *trial) shared(what string, create func(dir string) (name string)) string {
	if t.inputs[what] == "" {
		t.say("preparing %s", what)
		t.inputs[what] = create(t.tempDir(&t.atEnd))
	}
	return t.inputs[what]
}

// trialVariable gives a child the directory that its trial has made.
const trialVariable = "ASKBACK_BENCH_TRIAL"

func (t *trial) tempDir(owner *cleanups) string {
	dir, err := os.MkdirTemp("", "askback-bench-")
	owner.add(func() error { return os.RemoveAll(dir) })
	t.check(err)
	t.check(os.Chmod(dir, 0o711)) // workers of another user pass through
	return dir
}

// A child is a process whose end fails its trial.
type child struct {
	*rig.Child
	t      *trial
	killed *atomic.Bool
}

// start starts a child, unless making its command has failed.
func (t *trial) start(cmd *exec.Cmd, err error) child {
	t.check(err)
	cmd.Env = append(cmd.Environ(), "TMPDIR="+t.dir, trialVariable+"="+t.dir) // for the store of a child that is killed
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Setpgid = true // after Ctrl-C, too, children end in order
	c, err := rig.Start(cmd)
	t.cleanups.add(func() error { c.Stop(30 * time.Second); return nil })
	t.check(err)
	killed := new(atomic.Bool)
	t.running.Go(func() {
		if <-c.Done; !t.over.Load() && !killed.Load() {
			t.fail(fmt.Errorf("the measured system has ended, %s", c.Exit()))
		}
	})
	return child{c, t, killed}
}

// kill ends the child as kill -9 does, which does not fail the trial.
func (c child) kill() {
	c.killed.Store(true)
	c.Kill()
	<-c.Done
}

// request writes a line to the child, and returns its answer.
func (c child) request(words ...any) string {
	c.Send(words...)
	return c.line()
}

// line waits for a line of its output.
func (c child) line() string {
	select {
	case line, ok := <-c.Lines:
		if ok {
			return line
		}
		<-c.t.ctx.Done() // its exit status is the cause
	case <-c.t.ctx.Done():
	}
	c.t.check(c.t.ctx.Err())
	return ""
}

// cleanups are run in reverse order, as deferred calls are.
type cleanups []func() error

func (c *cleanups) add(f func() error) { *c = append(*c, f) }

func (c *cleanups) run() (err error) {
	for _, f := range slices.Backward(*c) {
		err = errors.Join(err, f())
	}
	return err
}
