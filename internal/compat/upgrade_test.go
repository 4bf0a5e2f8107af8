package compat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// longSize is so large that a job takes four minutes, unless it hurries.
const longSize = 60_000

// upgrade follows the steps of docs/compatibility.md, up to the resume of the jobs.
func (s *site) upgrade(present string) {
	names := slices.Sorted(maps.Keys(s.daemons)) // nimbuses, servers, supervisors
	isServer := func(name string) bool { return strings.HasPrefix(name, "server") }
	args := map[string][]string{}
	for _, name := range names {
		if !isServer(name) {
			args[name] = s.stop(name)
		}
	}
	if s.secured {
		output(s.T, s.dir, filepath.Join(present, "askback"), "auth", "upgrade", "keys")
		s.syncEachWrite()
		for _, name := range []string{"nimbus-1", "nimbus-2"} {
			args[name] = append(args[name], "--durability", "power")
		}
	}
	for _, name := range names {
		if isServer(name) {
			s.start(present, name, s.stop(name)...)
			s.awaitReady()
		}
	}
	for _, name := range names {
		if !isServer(name) {
			s.start(present, name, args[name]...)
		}
	}
	s.awaitUp(present)
}

// syncEachWrite edits the servers' configurations as their operator does.
func (s *site) syncEachWrite() {
	setting := regexp.MustCompile(`sync_interval: .*`)
	for _, path := range must.Get(filepath.Glob(s.path("keys", "server-*.conf"))) {
		text := setting.ReplaceAll(must.Get(os.ReadFile(path)), []byte("sync_interval: always"))
		must.Do(s, os.WriteFile(path, text, 0o600))
	}
}

// checkRefusal fails unless an error names both runtimes.
func (s *site) checkRefusal(what string, err error) {
	s.Helper()
	for _, runtime := range []string{"1", cluster.Runtime} {
		if err == nil || !strings.Contains(err.Error(), strconv.Quote(runtime)) {
			s.Fatalf("%s: %v, want a refusal that names runtime %s", what, err, runtime)
		}
	}
}

// A cluster of the last release, with three servers, TLS and credentials, is upgraded while two jobs run. One has state
// on disk and standbys, the other a program to roll back to.
func TestUpgrade(t *testing.T) {
	suite.System(t)
	old, present := buildRelease(t, release04), buildPresent(t)
	oldProgram, rebuilt := filepath.Join(old, "program"), filepath.Join(present, "program")
	s := newSite(t)
	s.startSecured(old)
	s.submit(old, oldProgram, "lasting", longSize)
	s.reaches(old, "lasting", 1)
	s.ask(old, "upgrade", "lasting", oldProgram)
	s.submit(old, oldProgram, "guarded", longSize)
	jobs := []string{"lasting", "guarded"}
	var workers []view.Worker
	for _, name := range jobs {
		workers = append(workers, s.reaches(old, name, 100).Workers...)
	}

	s.upgrade(present)
	s.await(func() error {
		if i := slices.IndexFunc(workers, lives); i >= 0 {
			return fmt.Errorf("the old worker %+v still runs", workers[i])
		}
		return nil
	})
	s.checkRefusal("the old command", s.try(old, nil, "kill", "lasting"))
	s.checkRefusal("the old program", s.resume(present, oldProgram, "lasting"))
	for _, name := range jobs {
		s.checkWaits(present, name)
		must.Do(t, s.resume(present, rebuilt, name))
	}

	s.reaches(present, "lasting", 1)
	s.checkRefusal("the rollback", s.try(present, nil, "rollback", "lasting"))
	s.finish(present, "lasting", longSize)
	s.checkResumed("lasting", 1, longSize)
	s.ask(present, "rebalance", "guarded", "--parallel", "totals=3")
	s.finish(present, "guarded", longSize)
}

// Only nimbus is replaced at first. The old supervisors end, their workers delay the resume, and no old nimbus returns.
func TestUpgradeInAnotherOrder(t *testing.T) {
	suite.System(t)
	old, present := buildRelease(t, release04), buildPresent(t)
	rebuilt := filepath.Join(present, "program")
	s := newSite(t)
	s.makeSecretsKey(old)
	s.startOpen(old)
	const name = "lasting"
	s.submit(old, filepath.Join(old, "program"), name, longSize)
	s.reaches(old, name, 100)
	s.checkRefusal("the new command", s.resume(present, rebuilt, name))

	endsForFormat := func(daemon string) {
		t.Helper()
		err := s.awaitEnd(daemon)
		log := must.Get(os.ReadFile(filepath.Join(s.logs, daemon)))
		if err == nil || !strings.Contains(string(log), "newer format") {
			t.Fatalf("%s has ended with %v", daemon, err)
		}
	}
	s.start(present, "nimbus", s.stop("nimbus")...)
	for _, supervisor := range supervisors {
		endsForFormat("supervisor-" + supervisor)
	}
	s.startNimbus(old, "nimbus-2")
	endsForFormat("nimbus-2")
	s.checkWaits(present, name)
	s.checkRefusal("while the old workers run", s.try(present, nil,
		"submit", rebuilt, "--timeout", "5s", "--name", name, "--resume", "--", name, fmt.Sprint(longSize)))

	for _, supervisor := range supervisors {
		s.startSupervisor(present, supervisor)
	}
	s.awaitUp(present)
	must.Do(t, s.resume(present, rebuilt, name))
	s.finish(present, name, longSize)
	s.checkResumed(name, 1, longSize)
}

// A job that release 0.1 has begun is resumed, and its joins then go to other numbers of tasks.
func TestUpgradeAndRescale(t *testing.T) {
	suite.System(t)
	old, present := buildRelease(t, release01), buildPresent(t)
	s := newSite(t)
	s.makeSecretsKey(old)
	s.startOpen(old)

	const name = "joins-backtrack"
	s.submit(old, filepath.Join(old, "program"), name, longSize)
	s.reaches(old, name, 100)
	s.upgrade(present)
	s.ask(present, "upgrade", name, filepath.Join(present, "program"))
	s.ask(present, "rebalance", name, "--parallel", "between=3", "--parallel", "enrich=2")
	d := s.reaches(present, name, 1)
	for _, task := range []string{"between.2", "enrich.1"} {
		if !slices.ContainsFunc(d.Tasks, func(t view.Task) bool { return t.Task.String() == task }) {
			t.Errorf("there is no task %s", task)
		}
	}
	s.finish(present, name, longSize)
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

// lives reports whether the process of a worker runs. One that has ended has no arguments, even before it is reaped.
func lives(w view.Worker) bool {
	args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", w.PID))
	return len(args) > 0
}
