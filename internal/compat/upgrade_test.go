package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

const release01 = "1dc1913"

// TestUpgrade follows docs/compatibility.md: a cluster of release 0.1 with three servers, TLS and
// credentials becomes one of this tree, process by process, while a program of 0.1 runs.
func TestUpgrade(t *testing.T) {
	suite.System(t)
	t.Parallel()
	old, present := buildRelease(t, release01), buildPresent(t)
	s := newSite(t)
	s.startSecured(old)

	const size = 60_000 // four minutes, unless it hurries
	s.submit(old, filepath.Join(old, "program"), "lasting", size)
	before := s.reaches(old, "lasting", 1)

	// goesOn waits for new lines, and for workers that are the same processes as before.
	goesOn := func(after string) {
		t.Helper()
		for _, bin := range []string{old, present} {
			s.awaitUp(bin)
		}
		lines := written(s.reaches(old, "lasting", written(before)))
		now := s.reaches(present, "lasting", lines+1)
		if !slices.Equal(pids(now), pids(before)) {
			t.Fatalf("after %s the workers are %+v, and were %+v", after, now.Workers, before.Workers)
		}
		t.Logf("after %s: %d lines", after, written(now))
		before = now
	}
	upgrade := func(names ...string) {
		t.Helper()
		for _, name := range names {
			s.replace(present, name)
			goesOn(name)
		}
	}

	upgrade("nimbus-1", "nimbus-2", "supervisor-a")

	// Each release's command runs the other's program, on a supervisor of each release.
	for name, of := range map[string]struct{ command, program string }{"new": {old, present}, "old": {present, old}} {
		s.submit(of.command, filepath.Join(of.program, "program"), name, 100)
		s.finish(of.command, name, 100)
		s.ask(of.command, "explain", name)
		s.ask(of.command, "kill", name, "--wait", "0s")
	}

	upgrade("supervisor-b", "server-1", "server-2", "server-3")

	// The new supervisors start the old program, one worker after the other.
	for i, w := range before.Workers {
		if !w.Adopted {
			t.Errorf("the worker of supervisor %s is not adopted", w.Supervisor)
		}
		must.Do(t, syscall.Kill(w.PID, syscall.SIGKILL))
		d := s.shows(present, "lasting", "another process", func(d *view.Description) bool {
			return d.Workers[i].State == "running" && d.Workers[i].PID != w.PID
		})
		s.reaches(present, "lasting", max(written(d), written(before))+1)
	}

	// The program is built with this tree. Its log is drained under the old rules, and then the old one is refused.
	must.Do(t, s.resume(present, present, "lasting", size))
	s.reaches(present, "lasting", written(s.reaches(present, "lasting", 1))+1)
	if err := s.resume(present, old, "lasting", size); err == nil || !strings.Contains(err.Error(), "earlier release") {
		t.Errorf("the program of release 0.1 on an upgraded log: %v", err)
	}
	s.finish(old, "lasting", size)
	s.checkResumed("lasting", 1, size)
}

// A job that release 0.1 has begun is upgraded, and its joins then go to other numbers of tasks.
func TestUpgradeAndRescale(t *testing.T) {
	suite.System(t)
	t.Parallel()
	old, present := buildRelease(t, release01), buildPresent(t)
	s := newSite(t)
	s.makeSecretsKey(old)
	s.startOpen(old)

	const name, size = "joins-backtrack", 60_000 // four minutes, unless it hurries
	s.submit(old, filepath.Join(old, "program"), name, size)
	s.reaches(old, name, 100)
	for _, daemon := range []string{"nimbus", "supervisor-a", "supervisor-b"} {
		s.replace(present, daemon)
		s.awaitUp(present)
	}
	s.write("word", scenario.Secret, 0o600)
	s.ask(present, "upgrade", name, filepath.Join(present, "program"), "--secrets-key", "keys/secrets.pub", "--secret-file", "word=word")
	s.ask(present, "rebalance", name, "--parallel", "between=3", "--parallel", "enrich=2")
	d := s.reaches(present, name, 1)
	for _, task := range []string{"between.2", "enrich.1"} {
		if !slices.ContainsFunc(d.Tasks, func(t view.Task) bool { return t.Task.String() == task }) {
			t.Errorf("there is no task %s", task)
		}
	}
	s.finish(present, name, size)
	if first := must.Get(os.ReadFile(s.path(name, "first-left"))); string(first) == "0" {
		t.Error("the source has begun anew")
	}
}

// startSecured starts three servers, two nimbuses and the supervisors, with keys of their release.
func (s *site) startSecured(bin string) {
	var servers, urls []string
	for range 3 {
		address := s.address()
		servers, urls = append(servers, fmt.Sprint(address, ":", natstest.FreePort(s))), append(urls, "tls://"+address)
	}
	output(s.T, s.dir, filepath.Join(bin, "askback"), "auth", "init", "keys", "--store", s.path("store"),
		"--supervisors", strings.Join(supervisors, ","), "--servers", strings.Join(servers, ","))
	s.env, s.secured = append(s.env, "ASKBACK_SERVER="+strings.Join(urls, ",")), true
	for _, name := range []string{"server-1", "server-2", "server-3"} {
		s.start(bin, name, "askback", "server", "--config", "keys/"+name+".conf")
	}
	s.startNimbus(bin, "nimbus-1")
	s.startNimbus(bin, "nimbus-2")
	for _, name := range supervisors {
		s.startSupervisor(bin, name)
	}
	s.awaitUp(bin)
}

func pids(d *view.Description) (all []int) {
	for _, w := range d.Workers {
		all = append(all, w.PID)
	}
	return all
}
