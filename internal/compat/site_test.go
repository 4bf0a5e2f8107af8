package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// A site is a cluster on loopback whose processes may be of different releases. Where a method
// takes bin, that is the directory of one release's programs.
type site struct {
	*testing.T
	dir     string // the working directory of all processes
	logs    string
	env     []string
	secured bool   // by the directory "keys"
	store   string // the limit of an open server's files, of which streams reserve shares
	daemons map[string]*daemon
}

// A daemon is a running server, nimbus or supervisor.
type daemon struct {
	args    []string
	process *os.Process
	ended   chan error
	ready   string // a URL
}

// killAll is the script that kills the processes with an argument in the directory $1. That finds
// workers too, which are in no process group of ours.
const killAll = `
gone() {
	pids=$(grep -lsz "^$1/" /proc/[0-9]*/cmdline | cut -d/ -f3)
	[ -z "$pids" ] || { kill -KILL $pids; false; }
}
retry gone "$1"`

// detection is so long that a slow machine moves no task, and restarts no worker.
const detection = "30s"

func newSite(t *testing.T) *site {
	if runtime.GOOS != "linux" {
		suite.Lacks(t, "supervisors need Linux")
	}
	s := &site{T: t, dir: janitor.Dir(t, "askback-site-"), logs: t.TempDir(), daemons: map[string]*daemon{}}
	s.store = "2GB" // each move of state makes another task log
	janitor.After(t, killAll, s.dir)
	s.env = []string{"PATH=" + s.path("bin") + ":" + os.Getenv("PATH")} // see scenario/program
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		workers := must.Get(filepath.Glob(s.path("host-*/logs/*/*/output")))
		for _, path := range append(must.Get(filepath.Glob(s.logs+"/*")), workers...) {
			text, _ := os.ReadFile(path) // it may have been rotated
			t.Logf("%s ends with:\n%s", path, text[max(0, len(text)-3000):])
		}
	})
	return s
}

func (s *site) path(names ...string) string {
	return filepath.Join(s.dir, filepath.Join(names...))
}

func (s *site) write(name, text string, mode os.FileMode) {
	must.Do(s, os.WriteFile(s.path(name), []byte(text), mode))
}

func (s *site) address() string { return fmt.Sprint("127.0.0.1:", natstest.FreePort(s)) }

// command returns a program with the credentials of a role, if the site has any.
func (s *site) command(ctx context.Context, bin, role string, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(bin, args[0]), args[1:]...)
	cmd.Args[0] = s.path(args[0]) // for killAll
	cmd.Dir, cmd.Env = s.dir, s.env
	if s.secured {
		cmd.Env = append(slices.Clip(s.env), "ASKBACK_CA=keys/ca.pem", "ASKBACK_CREDS=keys/"+role+".creds")
	}
	return cmd
}

// start starts a daemon. Its name is its role, but for a number at the end.
func (s *site) start(bin, name string, args ...string) {
	address := s.address()
	cmd := s.command(context.Background(), bin, strings.TrimRight(name, "-0123456789"), slices.Concat(args, []string{"--http", address}))
	log := must.Get(os.OpenFile(filepath.Join(s.logs, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	cmd.Stdout, cmd.Stderr = log, log
	must.Do(s, cmd.Start())
	must.Do(s, log.Close())
	d := &daemon{args: args, process: cmd.Process, ended: make(chan error, 1), ready: "http://" + address + "/readyz"}
	go func() { d.ended <- cmd.Wait() }()
	s.daemons[name] = d
}

func (s *site) startNimbus(bin, name string) {
	args := []string{"nimbus", "--name", name, "--detection", detection}
	if s.secured {
		args = append(args, "--trust", "keys/trust", "--issuer", "keys/issuer.json")
	}
	s.start(bin, name, args...)
}

func (s *site) startSupervisor(bin, name string) {
	args := []string{
		"supervisor", "--name", name, "--dir", s.path("host-" + name), "--slots", "3", "--detection", detection,
		"--cgroup", "none", "--run-as", must.Get(user.Current()).Username, "--secrets-key", "keys/secrets.seed",
	}
	if s.secured {
		args = append(args, "--trust", "keys/trust")
	}
	s.start(bin, "supervisor-"+name, args...)
}

// stop ends a daemon with SIGTERM, and returns its arguments.
func (s *site) stop(name string) (args []string) {
	s.Helper()
	d := s.daemons[name]
	must.Do(s, d.process.Signal(syscall.SIGTERM))
	if err := s.awaitEnd(name); err != nil {
		s.Fatalf("%s has ended with %v", name, err)
	}
	return d.args
}

// awaitEnd waits until a daemon has ended, and returns how.
func (s *site) awaitEnd(name string) (err error) {
	s.Helper()
	select {
	case err = <-s.daemons[name].ended:
	case <-time.After(patience):
		s.Fatalf("%s does not end", name)
	}
	delete(s.daemons, name)
	return err
}

// await fails the test unless a condition comes to hold. Its error says what is missing.
func (s *site) await(condition func() error) {
	s.Helper()
	for deadline := time.Now().Add(patience); ; {
		began := time.Now()
		err := condition()
		if err == nil {
			return
		}
		for name, d := range s.daemons {
			if len(d.ended) > 0 {
				s.Fatalf("%s has ended with %v, and %v", name, <-d.ended, err)
			}
		}
		if time.Now().After(deadline) {
			s.Fatalf("after %v: %v", patience, err)
		}
		// A condition that starts a process must leave the machine to what it waits for.
		time.Sleep(min(50*time.Millisecond+8*time.Since(began), time.Second))
	}
}

// awaitReady waits until all daemons are ready.
func (s *site) awaitReady() {
	s.Helper()
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	s.await(func() error {
		for name, d := range s.daemons {
			r, err := client.Get(d.ready)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if _ = r.Body.Close(); r.StatusCode != http.StatusOK {
				return fmt.Errorf("%s is not ready: %s", name, r.Status)
			}
		}
		return nil
	})
}

// awaitUp is awaitReady, and then waits until "askback list" shows nothing amiss.
func (s *site) awaitUp(bin string) {
	s.Helper()
	s.awaitReady()
	s.await(func() error {
		var l view.List
		if err := s.try(bin, &l, "list"); err != nil {
			return err
		}
		up := slices.DeleteFunc(l.Supervisors, func(h view.Supervisor) bool { return h.State != "up" })
		if len(up) != len(supervisors) || len(l.StoreBehind) > 0 {
			return fmt.Errorf("%d supervisors are up, and these servers are behind: %q", len(up), l.StoreBehind)
		}
		return nil
	})
}

// supervisors are those of every site.
var supervisors = []string{"a", "b"}

// try runs a command of askback, and decodes what it prints unless answer is nil.
func (s *site) try(bin string, answer any, verb string, args ...string) error {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	cmd := s.command(ctx, bin, "operate", append([]string{"askback", verb, "--json", "--timeout", "30s"}, args...))
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err == nil && answer != nil {
		err = json.Unmarshal(out, answer)
	}
	if err != nil {
		return fmt.Errorf("askback %s %q: %w: %s", verb, args, err, &complaints)
	}
	return nil
}

// ask runs a command of askback that must succeed.
func (s *site) ask(bin, verb string, args ...string) {
	s.Helper()
	must.Do(s, s.try(bin, nil, verb, args...))
}

// logSize returns the room for the task log of a topology that reads so many values. The log must hold the whole run,
// since nothing in it is purged before the server has synced, which takes minutes. On a busy machine the snapshots
// hold more unacknowledged frames, and a value can take over 150 bytes.
func logSize(values int64) string { return fmt.Sprint(max(16, values/1000), "MiB") }

// submit runs scenario.Cluster on both supervisors. Its files are in the directory of its name.
func (s *site) submit(bin, program, name string, size int64) {
	s.Helper()
	must.Do(s, os.MkdirAll(s.path(name, "out"), 0o755))
	s.write("word", scenario.Secret, 0o600)
	var v view.Topology
	must.Do(s, s.try(bin, &v, "submit", program, "--name", name, "--workers", "2", "--task-log-size", logSize(size),
		"--secrets-key", "keys/secrets.pub", "--secret-file", "word=word", "--", name, fmt.Sprint(size)))
	p := slices.DeleteFunc(v.Placement, func(p view.Placement) bool { return len(p.Tasks) == 0 }) // of standbys
	if len(p) != 2 || p[0].Supervisor == p[1].Supervisor {
		s.Fatalf("%s is placed in %+v: want a worker on each supervisor", name, p)
	}
	must.Do(s, os.Remove(s.path("word")))
}

// resume submits a program with --resume. The job keeps its arguments and its secret.
func (s *site) resume(bin, program, name string) error {
	return s.try(bin, nil, "submit", program, "--name", name, "--resume")
}

// checkWaits fails unless list and describe show that a topology waits, and the remedy.
func (s *site) checkWaits(bin, name string) {
	s.Helper()
	d := s.shows(bin, name, "that it has no workers", func(d *view.Description) bool { return len(d.Workers) == 0 })
	var l view.List
	must.Do(s, s.try(bin, &l, "list"))
	listed := l.Topologies[slices.IndexFunc(l.Topologies, func(t view.Summary) bool { return t.Name == name })]
	remedy := "askback submit PROGRAM --name " + name + " --resume"
	if d.Topology.Status != cluster.Waiting || !strings.Contains(d.Topology.Reason, remedy) {
		s.Fatalf("%s is described as %s: %s", name, d.Topology.Status, d.Topology.Reason)
	}
	if listed.Status != cluster.Waiting || listed.Reason != d.Topology.Reason {
		s.Fatalf("%s is listed as %s: %s", name, listed.Status, listed.Reason)
	}
}

// shows waits for a description of a topology that meets a condition.
func (s *site) shows(bin, name, what string, condition func(*view.Description) bool) (d *view.Description) {
	s.Helper()
	s.await(func() error {
		d = new(view.Description)
		if err := s.try(bin, d, "describe", name); err != nil {
			return err
		}
		if d.Topology.Status == cluster.Failed {
			s.Fatalf("%s has failed: %s", name, d.Topology.Reason)
		}
		if condition(d) {
			return nil
		}
		if d.TaskLog != nil && d.TaskLog.Full {
			s.Fatalf("%s does not show %s, and its task log is full: %+v", name, what, *d.TaskLog)
		}
		return fmt.Errorf("%s does not show %s: %s", name, what, must.Get(json.Marshal(d)))
	})
	return d
}

// written returns how many lines the sink has taken.
func written(d *view.Description) uint64 {
	if i := slices.IndexFunc(d.Tasks, func(t view.Task) bool { return t.Task.Operator == "out" }); i >= 0 {
		return d.Tasks[i].Consumed
	}
	return 0
}

// reaches waits until the sink has taken a number of lines, and each task has taken snapshots.
func (s *site) reaches(bin, name string, lines uint64) *view.Description {
	s.Helper()
	return s.shows(bin, name, fmt.Sprint(lines, " lines and snapshots"), func(d *view.Description) bool {
		return written(d) >= lines && !slices.ContainsFunc(d.Tasks, func(t view.Task) bool { return t.ProcessSnapshots < 2 })
	})
}

// finish lets a topology run to its end, and compares its output with the sequential result.
func (s *site) finish(bin, name string, size int64) {
	s.Helper()
	s.write(name+"/hurry", "", 0o644)
	s.shows(bin, name, "its end", func(d *view.Description) bool { return d.Topology.Status == cluster.Completed })
	compareResult(s.T, scenario.OfDirectory(name), &scenario.Env{Dir: s.path(name), Size: size})
}

// checkResumed fails unless the newest process of each source began within a range of values.
func (s *site) checkResumed(name string, least, most int) {
	s.Helper()
	for _, source := range []string{"a", "b"} {
		n := must.Get(strconv.Atoi(string(must.Get(os.ReadFile(s.path(name, "first-"+source))))))
		if n < least || n > most {
			s.Errorf("source %s went on at value %d: want a stored position from %d to %d", source, n, least, most)
		}
	}
}
