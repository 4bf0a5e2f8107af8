package compat

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/compat/deploy"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

var deploys = flag.Int("deploys", 0, "how many times TestDeploy… deploy a changed function, and the old one again (default 4, at night 20)")

func rounds() int {
	if *deploys > 0 {
		return *deploys
	}
	return nightly.Pick(4, 20)
}

// A job is the program of package deploy in its two versions, on a site.
type job struct {
	*site
	bin string
}

func newJob(t *testing.T) *job {
	j := &job{newSite(t), buildPresent(t)}
	must.Do(t, os.Mkdir(j.path("out"), 0o755))
	return j
}

// args returns the job's own arguments. Tuples are on their way at either rate, and hold piles them up.
func (j *job) args() []string {
	return []string{"--out", j.path("out"), "--rate", nightly.Pick("5000", "30000")}
}

// made waits until the job makes a file anew.
func (j *job) made(name string) {
	j.Helper()
	must.Do(j, os.RemoveAll(j.path("out", name)))
	j.await(func() error { _, err := os.Stat(j.path("out", name)); return err })
}

// hold keeps the job from finishing a drain, until the function that it returns is called. The job commits
// output first, so that a kill cannot take back all that its version has done.
func (j *job) hold() (release func()) {
	parts := func() int { return len(must.Get(filepath.Glob(j.path("out", "sums.0*")))) }
	before := parts()
	j.await(func() error {
		if parts() == before {
			return errors.New("no part is committed")
		}
		return nil
	})
	j.write("out/hold", "", 0o644)
	j.made("held")
	return func() { must.Do(j, os.Remove(j.path("out", "hold"))) }
}

func (j *job) check(want int) {
	j.Helper()
	if switches, err := deploy.Check(j.path("out")); err != nil || switches != want {
		j.Fatalf("the output has %d changes of version, want %d: %v", switches, want, err)
	}
}

// A process is a local run of the job. It keeps what that prints.
type process struct {
	*exec.Cmd
	mu      sync.Mutex
	printed bytes.Buffer
}

func (p *process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.printed.Write(b)
}

func (p *process) lacks(text string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !strings.Contains(p.printed.String(), text) {
		return fmt.Errorf("no %q in:\n%s", text, &p.printed)
	}
	return nil
}

func (j *job) run(version int, flags ...string) *process {
	args := slices.Concat([]string{fmt.Sprint("job-", version), "--dir", j.path("store")}, j.args(), flags)
	p := &process{Cmd: j.command(j.Context(), j.bin, "", args)}
	p.Stdout, p.Stderr = p, p
	must.Do(j, p.Start())
	return p
}

// ends waits for the end of a process, with an exit status and a text.
func (j *job) ends(p *process, status int, text string) {
	j.Helper()
	late := time.AfterFunc(patience, func() { _ = p.Process.Signal(syscall.SIGQUIT) })
	defer late.Stop()
	_ = p.Wait() // the status tells
	if err := p.lacks(text); err != nil || p.ProcessState.ExitCode() != status {
		j.Fatalf("%v, want exit status %d and %q:\n%s", p.ProcessState, status, text, &p.printed)
	}
}

// beginDrain has a process begin a drain that it cannot finish.
func (j *job) beginDrain(p *process) (release func()) {
	release = j.hold()
	must.Do(j, p.Process.Signal(syscall.SIGTERM))
	j.await(func() error { return p.lacks("draining") })
	return release
}

// A changed function is deployed under load by SIGTERM, and the old one again. Half of the drains are killed, and
// finished by --drain.
func TestDeployLocally(t *testing.T) {
	suite.System(t)
	t.Parallel()
	j := newJob(t)
	for n := range 2*rounds() + 1 {
		version := 1 + n%2
		p := j.run(version)
		j.made(fmt.Sprint("reached-", version))
		if n%4 == 0 || n%4 == 3 {
			release := j.beginDrain(p)
			must.Do(t, p.Process.Kill())
			j.ends(p, -1, "")
			release()
			j.ends(j.run(version, "--drain"), 0, "drained")
		} else {
			must.Do(t, p.Process.Signal(syscall.SIGTERM))
			j.ends(p, 130, "drained")
		}
	}
	j.check(2 * rounds())
}

// A second signal and the time limit stop a drain. A changed program then says why it cannot go on, and the way out works.
func TestDeployWithoutDrain(t *testing.T) {
	suite.System(t)
	t.Parallel()
	j := newJob(t)
	j.ends(j.run(1, "--drain"), 1, "no log")

	p := j.run(1, "--drain-timeout", "50ms")
	release := j.beginDrain(p)
	j.ends(p, 130, "the stop was not clean")
	release()

	p = j.run(1, "--drain-timeout", "0")
	j.made("reached-1")
	release = j.beginDrain(p)
	time.Sleep(150 * time.Millisecond) // a signal that comes sooner counts as a copy of the first
	must.Do(t, p.Process.Signal(syscall.SIGINT))
	j.ends(p, 130, "not drained: a second signal came")
	release()

	j.ends(j.run(1, "--drain"), 0, "drained")
	p = j.run(2)
	j.made("reached-2")
	must.Do(t, p.Process.Signal(syscall.SIGINT))
	j.ends(p, 130, "drained")
	j.check(1)
}

// The same on a cluster, by submit --resume. During half of the drains a worker is killed.
func TestDeployOnCluster(t *testing.T) {
	suite.System(t)
	t.Parallel()
	j := newJob(t)
	j.makeSecretsKey(j.bin)
	j.startOpen(j.bin)
	submit := func(version int, flags ...string) error {
		return j.try(j.bin, nil, "submit", slices.Concat([]string{filepath.Join(j.bin, fmt.Sprint("job-", version))}, flags, []string{"--"}, j.args())...)
	}
	must.Do(t, submit(1, "--workers", "2", "--task-log-size", "128MiB"))
	j.made("reached-1")
	for n := 1; n <= 2*rounds(); n++ {
		version := 1 + n%2
		if n%4 == 1 || n%4 == 0 {
			release := j.hold()
			submitted := make(chan error, 1)
			go func() { submitted <- submit(version, "--resume") }()
			d := j.shows(j.bin, "deploy", "a drain", func(d *view.Description) bool { return d.Topology.Drain != nil })
			must.Do(t, syscall.Kill(d.Workers[n/4%2].PID, syscall.SIGKILL))
			release()
			must.Do(t, <-submitted)
		} else {
			must.Do(t, submit(version, "--resume"))
		}
		j.made(fmt.Sprint("reached-", version))
	}
	j.ask(j.bin, "deactivate", "deploy")
	must.Do(t, submit(1, "--resume")) // it drains an inactive topology too, so all output is committed
	j.check(2 * rounds())
}
