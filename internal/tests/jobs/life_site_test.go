//go:build linux

package jobs

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
)

// endAll is the script that kills the processes whose programs lie in the directory $1. Workers outlive their supervisors.
const endAll = `
none() { pids=$(find /proc/[0-9]*/exe -maxdepth 0 -lname "$1/*" 2>/dev/null | cut -d/ -f3); [ -z "$pids" ] || { kill -KILL $pids; false; }; }
retry none "$1"`

// build returns a new directory with the programs. Whatever runs from there ends with the test.
func build(t *testing.T, job string) string {
	dir := must.Get(filepath.EvalSymlinks(janitor.Dir(t, "askback-life-")))
	janitor.After(t, endAll, dir)
	cmd := exec.Command("go", "build", "-ldflags=-s", "-o", dir+"/", "./cmd/askback", "./cmd/nimbus", "./cmd/supervisor", "./internal/tests/jobs/"+job)
	cmd.Dir = filepath.Join("..", "..", "..")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build: %v: %s", err, out)
	}
	return dir
}

// patience bounds each wait.
const patience = 3 * time.Minute

// await asks rarely: most questions start a process.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", patience, what)
		}
	}
}

// A site is a cluster on loopback: a NATS server, a nimbus and two supervisors, each a process.
type site struct {
	t           *testing.T
	name        string
	programs    string
	url         string
	nimbus      *daemon
	supervisors []*daemon
}

func startSite(t *testing.T, programs, name, job string, ofNimbus ...string) *site {
	s := &site{t: t, name: name, programs: programs}
	server := s.start("nats", "askback", "server", "--listen", "127.0.0.1:0", "--dir", s.path("nats"))
	await(t, "NATS listens", func() bool {
		s.url = regexp.MustCompile(`nats://127\.0\.0\.1:\d+,`).FindString(tail(server.log))
		return s.url != ""
	})
	s.url = strings.TrimSuffix(s.url, ",")
	s.nimbus = s.start("nimbus", "nimbus", append(ofNimbus, "--server", s.url, "--stop-wait", "1s", "--log-format", "text")...)
	for _, host := range []string{"s1", "s2"} {
		s.supervisors = append(s.supervisors, s.start(host, "supervisor", "--server", s.url, "--name", host, "--dir", s.path(host),
			"--slots", "4", "--stop-wait", "1s", "--cgroup", "none", "--log-format", "text", fmt.Sprint("--spare-workers=", host == "s1")))
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("cluster %s:\n%s\n%s", name, s.run(nil, "describe", job).out, s.run(nil, "explain", job).out)
		}
	})
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.programs, s.name+"-"+name) }

// awaitUp waits until nimbus leads, and both supervisors are up.
func (s *site) awaitUp() {
	await(s.t, "cluster "+s.name+" is up", func() bool {
		var l view.List
		return s.run(nil, "list", "--json").into(&l) && len(l.Supervisors) == 2 && l.Supervisors[0].State == "up" && l.Supervisors[1].State == "up"
	})
}

// A daemon is a process that is started again after a kill.
type daemon struct {
	dir, log string
	cmd      *exec.Cmd
}

func (s *site) start(name, program string, args ...string) *daemon {
	d := &daemon{dir: s.path(name), log: s.path(name + ".log")}
	d.start(filepath.Join(s.programs, program), args)
	s.t.Cleanup(func() {
		if d.kill(); s.t.Failed() {
			s.t.Logf("%s:\n%s", filepath.Base(d.log), tail(d.log))
		}
	})
	return d
}

func (d *daemon) start(path string, args []string) {
	log := must.Get(os.OpenFile(d.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	defer log.Close()
	d.cmd = exec.Command(path, args...)
	d.cmd.Stdout, d.cmd.Stderr = log, log
	if err := d.cmd.Start(); err != nil {
		panic(err)
	}
}

func (d *daemon) kill() {
	_ = d.cmd.Process.Kill() // it may have ended
	_ = d.cmd.Wait()
}

func (d *daemon) again() { d.start(d.cmd.Path, d.cmd.Args[1:]) }

func tail(path string) string {
	text := must.Get(os.ReadFile(path))
	return string(text[max(0, len(text)-5000):])
}

// workers returns the living workers of a supervisor, of all instances, by the files that it keeps of them.
func (d *daemon) workers() (pids []int) {
	for _, file := range must.Get(filepath.Glob(filepath.Join(d.dir, "slots", "*", "*", "process"))) {
		var p struct{ PID int }
		if text, err := os.ReadFile(file); err != nil || json.Unmarshal(text, &p) != nil {
			continue // the slot has ended
		}
		if program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", p.PID)); strings.HasPrefix(program, d.dir+"/") {
			pids = append(pids, p.PID)
		}
	}
	return pids
}

// A victim is what kill -9 ends. A host is a supervisor with its workers.
type victim string

var victims = []victim{"worker", "supervisor", "nimbus", "host"}

// kill ends a victim, and starts its daemon again. It reports whether there was one.
func (s *site) kill(v victim, random *rand.Rand) bool {
	d := s.supervisors[random.IntN(len(s.supervisors))]
	switch v {
	case "worker":
		all := append(s.supervisors[0].workers(), s.supervisors[1].workers()...)
		return len(all) > 0 && syscall.Kill(all[random.IntN(len(all))], syscall.SIGKILL) == nil
	case "nimbus":
		d = s.nimbus
	}
	if d.kill(); v == "host" {
		for _, pid := range d.workers() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	d.again()
	return true
}

// An answer is how a command has ended.
type answer struct {
	status    int
	out, said string
}

// Exit statuses of the command line.
const (
	notFound    = 3
	conflict    = 4
	unreachable = 5
)

func (a answer) into(v any) bool { return a.status == 0 && json.Unmarshal([]byte(a.out), v) == nil }

// run runs the command line. Stage, which may be nil, is called for each stage that it prints.
func (s *site) run(stage func(string), verb string, args ...string) answer {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var out, said bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(s.programs, "askback"), append([]string{verb, "--server", s.url, "--timeout", "30s"}, args...)...)
	cmd.Stdout = &out
	lines := bufio.NewScanner(must.Get(cmd.StderrPipe()))
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	for lines.Scan() {
		fmt.Fprintln(&said, lines.Text())
		if doing, is := strings.CutSuffix(lines.Text(), " …"); is && stage != nil {
			stage(doing)
		}
	}
	_ = cmd.Wait() // the status tells
	return answer{cmd.ProcessState.ExitCode(), out.String(), said.String()}
}

// settled returns a topology when no handover is under way; nil if there is none of the name.
func (s *site) settled(name string) (is *view.Topology) {
	s.t.Helper()
	await(s.t, "the handover of "+name+" ends", func() bool {
		var d view.Description
		a := s.run(nil, "describe", name, "--json")
		if is = nil; a.into(&d) {
			is = &d.Topology
		}
		return a.status == notFound || is != nil && is.Handover == nil
	})
	return is
}

// must runs a command that nothing disturbs.
func (s *site) must(verb string, args ...string) {
	s.t.Helper()
	if a := s.run(nil, verb, args...); a.status != 0 {
		s.t.Fatalf("%s %v: %+v", verb, args, a)
	}
}
