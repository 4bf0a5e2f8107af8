package clustertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

// TestFaults hurts a cluster in the ways of the table of faults, one after another. The numbers are the table's.
func TestFaults(t *testing.T) {
	suite.System(t)
	t.Parallel()
	parts(t, start, []part{
		{"03 worker killed", (*fixture).workerKilled},
		{"04 worker paused, its tasks restored elsewhere", (*fixture).workerPaused},
		{"08 all workers killed", (*fixture).allWorkersKilled},
		{"09 supervisor killed, its workers live", (*fixture).supervisorKilled},
		{"10 host lost", (*fixture).hostLost},
		{"11 nimbus killed", (*fixture).nimbusKilled},
		{"12 13 leader paused past its lease", (*fixture).leaderPaused},
		{"14 NATS restarts cleanly, one server after another", (*fixture).natsRestarted},
		{"15 NATS server killed", (*fixture).natsKilled},
		{"15 NATS server frozen", (*fixture).natsFrozen},
		{"16 the store of a NATS server wiped", (*fixture).storeWiped},
		{"17 host cut off", (*fixture).cutOff},
		{"18 host cut off in one direction", (*fixture).mute},
		{"41 the same name submitted twice", (*fixture).submittedTwice},
		{"42 kill and rebalance race submit", (*fixture).raced},
		{"rolling restart of everything", (*fixture).rollingRestart},
		{"parallelism changed under load", (*fixture).rescaled},
	})
}

func (f *fixture) workerKilled() {
	r := f.submit("worker-killed")
	r.kill(r.worker())
	r.settle()
}

// rescaled changes the number of tasks that split lines, up and down, and kills a worker each time as soon as the topology
// goes on.
func (f *fixture) rescaled() {
	r := f.submit("rescaled")
	for _, n := range []int{4, 1} {
		before := r.look().Topology
		r.harmAll()
		operate[view.Topology](f, "rebalance", r.name, "--parallel", fmt.Sprintf("split=%d", n))
		after := r.look().Topology
		if now := tasksOf(&after, "split"); after.Instance == before.Instance || now != n {
			f.t.Errorf("%s with %d tasks of split has become %s with %d, want %d", before.Instance, tasksOf(&before, "split"), after.Instance, now, n)
		}
		r.kill(r.worker())
	}
	if all := f.explain(r.name); len(all) == 0 || all[0].Kind != cluster.Submitted {
		f.t.Errorf("explain does not begin with the submission: %+v", all)
	}
	r.settle()
}

// tasksOf returns the number of tasks of the step behind the source, which is fused with that if it has as many.
func tasksOf(t *view.Topology, step string) int {
	i := slices.IndexFunc(t.Operators, func(o view.Operator) bool { return o.Name == step })
	return t.Operators[max(0, i)].Tasks
}

func (f *fixture) allWorkersKilled() {
	r := f.submit("all-killed")
	for _, w := range r.allWorkers() {
		r.kill(w)
	}
	r.settle()
}

// workerPaused pauses a whole host: its supervisor would otherwise kill the worker that is silent.
func (f *fixture) workerPaused() {
	r := f.submit("worker-paused")
	w := r.worker()
	host := f.host(w)
	r.harm(w)
	before := maps.Clone(r.seen)
	f.hosts[host].Signal(syscall.SIGSTOP)
	f.eventually(30*time.Second, "its tasks are elsewhere", func() bool { return !r.has(w) && len(r.workers()) > 0 })
	r.restored(w, before)
	f.hosts[host].Signal(syscall.SIGCONT)
	f.eventually(30*time.Second, "the old worker is gone", func() bool {
		return errors.Is(syscall.Kill(w.PID, 0), syscall.ESRCH)
	})
	f.up(host)
	r.settle()
}

// restored waits until the tasks of a worker run in later incarnations than before.
func (r *run) restored(w view.Worker, before map[msgid.Alias]msgid.Incarnation) {
	r.f.t.Helper()
	r.until("the tasks of "+place(w)+" run again", func(d view.Description) bool {
		return !slices.ContainsFunc(d.Tasks, func(t view.Task) bool {
			return slices.Contains(w.Tasks, t.Task) && (t.Incarnation <= before[t.Task] || t.State != "running")
		})
	})
}

// has reports whether the topology has a worker in the slot of another.
func (r *run) has(w view.Worker) bool {
	return slices.ContainsFunc(r.look().Workers, func(now view.Worker) bool { return place(now) == place(w) })
}

// up waits until a supervisor sends heartbeats.
func (f *fixture) up(n int) {
	f.t.Helper()
	name := fmt.Sprintf("s%d", n+1)
	f.eventually(30*time.Second, name+" is up", func() bool {
		return slices.ContainsFunc(f.list().Supervisors, func(h view.Supervisor) bool { return h.Name == name && h.State == "up" })
	})
}

func (f *fixture) supervisorKilled() {
	r := f.submit("supervisor-killed")
	w := r.worker()
	host := f.host(w)
	f.supervisors[host].Kill()
	time.Sleep(cluster.MostDetection + time.Second) // the worker goes on, so nothing moves
	if err := syscall.Kill(w.PID, 0); err != nil {
		f.t.Errorf("the worker has not outlived its supervisor: %v", err)
	}
	f.startSupervisor(host)
	f.up(host)
	f.eventually(20*time.Second, "the worker is adopted", func() bool {
		for _, now := range r.look().Workers {
			if place(now) == place(w) {
				return now.Adopted && now.PID == w.PID
			}
		}
		return false
	})
	r.settle()
}

func (f *fixture) hostLost() {
	r := f.submit("host-lost")
	w := r.worker()
	host := f.host(w)
	r.harm(w)
	f.hosts[host].Signal(syscall.SIGKILL)
	r.settle()
	f.startSupervisor(host)
	f.up(host)
}

// leader returns the number of the nimbus that leads.
func (f *fixture) leader() int {
	f.t.Helper()
	return int(f.list().Leader[1] - '1')
}

func (f *fixture) nimbusKilled() {
	r := f.submit("nimbus-killed")
	first := f.leader()
	f.nimbus[first].Kill()
	began := time.Now()
	f.eventually(5*time.Second, "the other leads", func() bool { return f.leader() == 1-first })
	f.t.Logf("the other leads after %v", time.Since(began).Round(10*time.Millisecond))
	f.nimbus[1-first].Kill()
	_, err := f.askback("operate", "submit", f.program("counter"), "--name", "unplaced", "--timeout", "2s", "--", "-out", f.dir, small.pattern())
	if err == nil || !strings.Contains(err.Error(), "nimbus") {
		f.t.Errorf("without a nimbus submit fails with: %v", err)
	}
	r.flows() // running topologies go on
	f.startNimbus(0)
	f.startNimbus(1)
	r.settle()
}

func (f *fixture) leaderPaused() {
	r := f.submit("leader-paused")
	first := f.leader()
	epoch := f.list().Epoch
	f.nimbus[first].Signal(syscall.SIGSTOP)
	f.eventually(10*time.Second, "the other leads", func() bool { return f.leader() == 1-first })
	f.nimbus[first].Signal(syscall.SIGCONT)
	r.after(natscluster.LeaseTTL) // time to take the lease back
	if l := f.list(); f.leader() != 1-first || l.Epoch != epoch+1 {
		f.t.Errorf("the paused leader is back: %s leads, epoch %d after %d", l.Leader, l.Epoch, epoch)
	}
	r.settle()
}

func (f *fixture) natsRestarted() {
	r := f.submit("nats-restarted")
	f.restartNATS()
	r.settle()
}

// restartNATS restarts the servers one after another, each when the one before has caught up.
func (f *fixture) restartNATS() {
	f.t.Helper()
	for n := range f.nats {
		f.nats[n].Signal(syscall.SIGTERM)
		<-f.nats[n].Ended()
		f.startNATS(n)
		f.awaitNATS(n)
	}
}

func (f *fixture) natsKilled() {
	r := f.submit("nats-killed")
	f.nats[0].Kill()
	r.flows()
	f.startNATS(0)
	f.awaitNATS(0)
	r.settle()
}

// natsFrozen stops a server that does not lead the bucket, so that nimbus could write a wrong decision at once; and at
// night the one that leads it, too.
func (f *fixture) natsFrozen() {
	for _, next := range nightly.Pick([]int{1}, []int{1, 0}) {
		f.freeze(fmt.Sprint("nats-frozen-", next), (f.streamLeader("KV_askback-cluster")+next)%len(f.nats))
	}
}

// freeze stops a server until all its clients have left it. Before that one supervisor and its workers are connected to it,
// so that there is a host to give up.
func (f *fixture) freeze(name string, victim int) {
	all := f.servers
	f.supervisors[0].Kill()
	f.eventually(30*time.Second, "s1 is silent", func() bool { return f.list().Supervisors[0].State != "up" })
	f.servers = strings.Split(all, ",")[victim] // it learns the others from this one
	f.startSupervisor(0)
	f.servers = all
	f.up(0)
	r := f.submitTo(name, 3, calm)
	r.delayed = true
	f.nats[victim].Signal(syscall.SIGSTOP)
	thaw := sync.OnceFunc(func() { f.nats[victim].Signal(syscall.SIGCONT) })
	defer thaw()
	r.after(nightly.Pick(8*time.Second, 20*time.Second))
	thaw()
	f.awaitNATS(victim)
	r.settle() // no task has another incarnation
}

func (f *fixture) storeWiped() {
	r := f.submit("store-wiped")
	f.nats[1].Kill()
	stores, err := filepath.Glob(filepath.Join(f.dir, "store", "*2*"))
	if err != nil || len(stores) != 1 {
		f.t.Fatalf("the store of the second server: %q, %v", stores, err)
	}
	if err := os.RemoveAll(stores[0]); err != nil {
		f.t.Fatal(err)
	}
	f.startNATS(1)
	f.awaitNATS(1)
	r.settle()
}

func (f *fixture) cutOff() { f.silenced("cut-off", (*netlab.Host).Down, (*netlab.Host).Up) }

func (f *fixture) mute() { f.silenced("mute", (*netlab.Host).Mute, (*netlab.Host).Unmute) }

// silenced keeps a host silent until its tasks are elsewhere.
func (f *fixture) silenced(name string, begin, end func(*netlab.Host)) {
	r := f.submit(name)
	w := r.worker()
	host := f.host(w)
	r.harm(w)
	r.rivals = true // see the story t4_zombie_target_asks of package backtrack
	begin(f.hosts[host])
	f.eventually(30*time.Second, "its tasks are elsewhere", func() bool { return !r.has(w) })
	end(f.hosts[host])
	f.up(host)
	r.settle()
}

// TestStarved is row 34: 25 processes compete for each processor, and no worker is given up for
// that. It is not parallel, since it would starve the other tests too.
func TestStarved(t *testing.T) {
	suite.System(t)
	f := prepare(t)
	f.natsEnv = nil // the daemons compete with the hogs thread by thread
	f.start("")
	began := time.Now()
	r := f.submitTo("starved", 3, 25_000)
	// The hogs begin together and end together: among them, each start and each wait takes long.
	var hogs []*netlab.Process
	for n := range 25 * runtime.NumCPU() {
		hogs = append(hogs, f.op.Start(fmt.Sprintf("hog%d", n), "sh", "-c", "kill -STOP $$; while :; do :; done"))
	}
	for _, p := range hogs {
		f.await(p.Name+" is ready", func() bool { return stopped(p.PID()) })
	}
	for _, p := range hogs {
		p.Signal(syscall.SIGCONT)
	}
	time.Sleep(nightly.Pick(4*cluster.MostDetection, time.Minute))
	for _, p := range hogs {
		p.Signal(syscall.SIGKILL)
	}
	for _, e := range operate[view.Events](f, "explain").Events {
		if e.Kind == cluster.HostLost && e.At.After(began) {
			f.t.Error(e.Text)
		}
	}
	r.settle() // no incarnation may have changed
}

func (f *fixture) submittedTwice() {
	r := f.submit("twice")
	_, err := f.askback("operate", "submit", f.program("counter"), "--name", "twice", "--", "-out", r.out, small.pattern())
	if err == nil || !strings.Contains(err.Error(), "exists") {
		f.t.Errorf("the second submission fails with: %v", err)
	}
	r.settle()
}

// raced has several commands race. Whichever wins, the topology is there or not, and the cluster goes on.
func (f *fixture) raced() {
	out, gate := f.shared("raced"), f.shared("raced.gate")
	for range 3 {
		done := make(chan error, 4)
		for _, args := range [][]string{
			{"submit", f.program("counter"), "--name", "raced", "--json", "--", "-out", out, "-gate", gate, small.pattern()},
			{"submit", f.program("counter"), "--name", "raced", "--json", "--", "-out", out, "-gate", gate, small.pattern()},
			{"rebalance", "raced", "--workers", "1", "--json"},
			{"kill", "raced", "--wait", "0s", "--json"},
		} {
			go func() {
				_, err := f.askback("operate", args...)
				done <- err
			}()
		}
		for range 4 {
			if err := <-done; err != nil {
				f.t.Log(err)
			}
		}
		if out, err := f.askback("operate", "kill", "raced", "--wait", "0s", "--json"); err == nil {
			var r view.Topology
			if err := json.Unmarshal(out, &r); err != nil {
				f.t.Errorf("%s: %v", out, err)
			}
		}
		f.eventually(20*time.Second, "it is gone", func() bool {
			return !slices.ContainsFunc(f.list().Topologies, func(s view.Summary) bool { return s.Name == "raced" })
		})
	}
}

func (f *fixture) rollingRestart() {
	r := f.submit("rolling")
	r.harmAll()
	for n := range f.nimbus {
		f.nimbus[n].Signal(syscall.SIGTERM)
		<-f.nimbus[n].Ended()
		f.startNimbus(n)
		f.leader() // one leads again
	}
	for n := range f.supervisors {
		f.supervisors[n].Signal(syscall.SIGTERM)
		<-f.supervisors[n].Ended()
		f.startSupervisor(n)
		f.up(n)
	}
	f.restartNATS()
	for _, w := range r.allWorkers() {
		before := maps.Clone(r.seen)
		if err := syscall.Kill(w.PID, syscall.SIGTERM); err != nil {
			f.t.Logf("restart worker %s: %v", place(w), err)
			continue
		}
		r.restored(w, before)
	}
	r.settle()
}
