package clustertest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

var keys = flag.Uint64("keys", 400_000, "accounts of TestStandbys, a multiple of 1000; fewer do not make 16 MiB in each of two tasks")

// perKey is how long the test waits for each account. The most work is to rescale state on disk, which takes a fifteenth of
// that on two idle cores. If that hangs, nimbus gives it up after a minute.
const perKey = 500 * time.Microsecond

// Standbys take large state over, and the output is exact.
func TestStandbys(t *testing.T) {
	suite.System(t)
	t.Parallel()
	var all []part
	for _, state := range []string{"memory", "disk"} {
		all = append(all,
			part{state + " worker killed", func(f *fixture) { f.ledger("killed", state, "step").killedTwice() }},
			part{state + " host lost", func(f *fixture) { f.ledger("lost", state, "step").hostLost() }},
			part{state + " host drained", func(f *fixture) { f.ledger("drained", state, "").hostDrained() }})
	}
	all = append(all, part{"no nimbus", func(f *fixture) { f.ledger("alone", "memory", "all").withoutNimbus() }})
	parts(t, func(t testing.TB) *fixture {
		f := prepare(t)
		f.supervisorArgs = []string{"--worker-memory", fmt.Sprintf("%dMiB", 1024+*keys/2000)}
		f.extra = time.Duration(*keys) * perKey
		return f.start("")
	}, all)
}

// A ledger is a run of that program.
type ledger struct {
	*run
	onDisk bool
	keys   uint64
}

var accounts = msgid.Alias{Operator: "accounts"}

// ledger submits one for one worker, and returns when all accounts are stored in files.
func (f *fixture) ledger(name, state, standby string) *ledger {
	f.t.Helper()
	l := &ledger{run: f.newRun(name + "-" + state), onDisk: state == "disk", keys: *keys}
	budget := 0 // in MiB
	if l.onDisk {
		// State on disk is in files at any size. Either way a task has twice what it caches, or more.
		l.keys, budget = nightly.Pick(*keys*3/10, *keys), nightly.Pick(16, 32)
	}
	l.gate = f.shared(l.name + ".gate")
	operate[view.Topology](f, "submit", f.program("ledger"), "--name", l.name, "--workers", "1", "--task-log-size", fmt.Sprintf("%dMiB", 512+l.keys/2500), "--",
		"-out", l.out, "-gate", l.gate, "-keys", strconv.FormatUint(l.keys, 10), "-standby", standby, fmt.Sprint("-disk=", budget))
	l.until("all accounts are stored in files", func(d view.Description) bool {
		stored, consumed := 0, uint64(0)
		for _, t := range d.Tasks {
			if t.Task.Operator == accounts.Operator && t.StateStoredBytes > 0 && t.StateOnDisk == l.onDisk {
				stored, consumed = stored+1, consumed+t.Consumed
			}
		}
		return stored == 2 && consumed >= l.keys
	})
	return l
}

// home returns the worker of the first task with accounts.
func (l *ledger) home() (w view.Worker) {
	l.f.t.Helper()
	l.until("its worker is heard", func(d view.Description) bool {
		for _, w = range d.Workers {
			if slices.Contains(w.Tasks, accounts) {
				return !unheard(w)
			}
		}
		return false
	})
	return w
}

// standby waits until all standbys are ready, those of accounts with their state, and returns the worker of the first of these.
func (l *ledger) standby() (worker string) {
	l.f.t.Helper()
	l.until("the standbys are ready", func(d view.Description) bool {
		for _, s := range d.Standbys {
			if !s.Ready || s.LagSeconds > 2 || s.Task.Operator == accounts.Operator && s.Loads == 0 {
				return false
			}
			if s.Task == accounts {
				worker = s.Worker
			}
		}
		return worker != ""
	})
	return worker
}

// tookOver waits for the nth recovery of that task. Each must be a standby's, and the next incarnation:
// so nothing has begun in the old place meanwhile.
func (l *ledger) tookOver(n int, worker string) {
	l.f.t.Helper()
	var all []view.Event
	l.until("the task has recovered", func(view.Description) bool {
		all = slices.DeleteFunc(l.f.explain(l.name), func(e view.Event) bool { return e.Recovery == nil || e.Recovery.Task != accounts })
		return len(all) >= n
	})
	r, at := all[len(all)-1].Recovery, place(l.home())
	l.f.t.Logf("%+v", *r)
	if len(all) != n || !r.Promoted || int(r.Incarnation) != n+1 || at != worker {
		l.f.t.Fatalf("recovery %d is in %s, want recovery %d by the standby in %s\n%+v", len(all), at, n, worker, l.f.explain(l.name))
	}
	l.flows()
}

// stateDirs returns the directories of the job's tasks on a host.
func (l *ledger) stateDirs(host string) []string {
	all, _ := filepath.Glob(filepath.Join(l.f.dir, host, "workers", l.name+"-*", "*", "state-*", "*"))
	return all
}

// exact ends the input, and compares the output with that of a loop.
func (l *ledger) exact() {
	l.f.t.Helper()
	values := l.keys + 100*uint64(l.finish()-1)
	l.until("the job is complete", func(d view.Description) bool { return d.Topology.Status == cluster.Completed })
	sums, sum := make([]uint64, l.keys), uint64(0) // the rule is linear, so the sum of twelve words follows it too
	for i := range values {
		a := &sums[i*7919%l.keys]
		*a = (*a + 12*i + 66) * 0x9e3779b97f4a7c15
	}
	for _, a := range sums {
		sum += a
	}
	got, err := os.ReadFile(filepath.Join(l.out, "sum"))
	if want := fmt.Sprintln(l.keys, sum); err != nil || string(got) != want {
		l.f.t.Errorf("the output is %q, %v; want %q", got, err, want)
	}
	l.f.end(l.name)
	l.f.eventually(30*time.Second, "no state is left on a disk", func() bool { return len(l.stateDirs("s?")) == 0 })
}

// killedTwice has the task go to its standby, and back to the next one. Then standbys follow another number of tasks.
func (l *ledger) killedTwice() {
	for n := 1; n <= 2; n++ {
		next := l.standby()
		l.kill(l.home())
		l.tookOver(n, next)
	}
	began := time.Now()
	operate[view.Topology](l.f, "rebalance", l.name, "--parallel", "accounts=1")
	l.f.t.Logf("rescaled in %v", time.Since(began))
	l.standby()
	if d := l.look(); len(d.Standbys) != 1 {
		l.f.t.Errorf("one task has the standbys %+v", d.Standbys)
	}
	l.warned()
	l.exact()
}

// warned makes the log small for the state of the only task with accounts, and large again.
func (l *ledger) warned() {
	var stored int64
	l.until("its state is stored", func(d view.Description) bool {
		for _, t := range d.Tasks {
			stored = max(stored, t.StateStoredBytes)
		}
		return stored > int64(l.keys)*50
	})
	operate[view.Topology](l.f, "task-log", l.name, fmt.Sprintf("%dKiB", stored*5/2>>10))
	l.until("the task warns, with the remedy", func(d view.Description) bool {
		return slices.ContainsFunc(d.Problems, func(p view.Problem) bool {
			return p.Kind == "room" && strings.Contains(p.Text, "askback task-log "+l.name)
		})
	})
	operate[view.Topology](l.f, "task-log", l.name, fmt.Sprintf("%dKiB", stored*20>>10))
	l.until("the warning is over", func(d view.Description) bool { return len(d.Problems) == 0 })
}

// withoutNimbus has all tasks of a worker go to their standbys, and then restart in place, since nobody can promote one.
func (l *ledger) withoutNimbus() {
	next := l.standby()
	l.kill(l.home())
	l.tookOver(1, next)
	l.standby()
	w := l.home()
	for _, p := range l.f.nimbus {
		p.Kill()
	}
	l.kill(w)
	l.flows()
	for n := range l.f.nimbus {
		l.f.startNimbus(n)
	}
	l.exact()
}

func (l *ledger) hostLost() {
	next, n := l.standby(), l.f.host(l.home())
	l.f.hosts[n].Signal(syscall.SIGKILL)
	l.tookOver(1, next)
	if third := l.standby(); third[:2] == next[:2] || third[:2] == fmt.Sprintf("s%d", n+1) {
		l.f.t.Errorf("the task is in %s, and its new standby in %s", next, third)
	}
	l.f.startSupervisor(n)
	l.f.awaitSupervisors(3)
	l.exact()
}

// hostDrained moves a job that declares no standby.
func (l *ledger) hostDrained() {
	f, from := l.f, l.home()
	if l.onDisk && len(l.stateDirs(from.Supervisor)) == 0 {
		f.t.Errorf("%s has no directory with state", from.Supervisor)
	}
	if left := operate[view.HostDrain](f, "drain-host", from.Supervisor); !left.Drained || left.Workers > 0 || len(l.stateDirs(from.Supervisor)) > 0 {
		f.t.Fatalf("after the drain: %+v, and directories %v", left, l.stateDirs(from.Supervisor))
	}
	to := l.home()
	l.tookOver(1, place(to))

	f.supervisors[f.host(from)].Kill()
	restarted := time.Now()
	f.startSupervisor(f.host(from))
	f.await("the supervisor has joined again", func() bool {
		h := f.list().Supervisors[f.host(from)]
		return h.JoinedAt.After(restarted) && h.LastHeartbeatAt.After(h.JoinedAt)
	})
	third := fmt.Sprintf("s%d", 4-f.host(from)-f.host(to))
	operate[view.HostDrain](f, "drain-host", third)
	if out, err := f.askback("operate", "drain-host", to.Supervisor); err == nil || !strings.Contains(err.Error(), "is not drained") {
		f.t.Errorf("the drain of the last host: %v\n%s", err, out)
	} else {
		f.t.Log(err)
	}
	for _, name := range []string{from.Supervisor, third} {
		operate[view.HostDrain](f, "drain-host", name, "--undo")
	}
	if r := operate[view.Topology](f, "rebalance", l.name, "--workers", "4"); slices.ContainsFunc(r.Placement, func(p view.Placement) bool { return len(p.Tasks) == 0 }) || len(r.Placement) != 4 {
		f.t.Errorf("rebalance has returned with %+v", r.Placement)
	}
	l.until("a standby has served the rebalance", func(view.Description) bool {
		return slices.ContainsFunc(f.explain(l.name), func(e view.Event) bool {
			return e.Recovery != nil && e.Recovery.Promoted && e.Recovery.Cause == "rebalanced"
		})
	})
	l.exact()
}
