package supervisor

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

func TestConfig(t *testing.T) {
	for name, c := range map[string]Config{
		"Name":               {Dir: "d", Name: "a.>"},
		"Dir":                {Name: "a"},
		"Tags":               {Dir: "d", Tags: []string{"../x"}},
		"--slots":            {Dir: "d", Slots: -1},
		"Detection":          {Dir: "d", Detection: time.Millisecond},
		"--max-log":          {Dir: "d", MaxLog: -1},
		"--worker-processes": {Dir: "d", Processes: 5},
	} {
		if err := c.check(); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c := Config{Dir: "d"}
	if err := c.check(); err != nil || c.Slots == 0 || c.StopWait != 5*time.Second || c.Name == "" || !filepath.IsAbs(c.Dir) {
		t.Errorf("defaults %+v, %v", c, err)
	}
	if _, err := New(Config{Dir: "d", Name: "a", RunAs: "no-such-user"}); !errors.Is(err, ErrConfig) {
		t.Errorf("RunAs: %v", err)
	}
	for _, test := range []struct {
		memory int64
		slots  int
		want   int64
	}{{8 << 30, 4, 2 << 30}, {1 << 30, 8, 256 << 20}, {3<<30 + 5, 1, 3 << 30}} {
		if got := DefaultWorkerMemory(test.memory, test.slots); got != test.want {
			t.Errorf("%d bytes and %d slots give %d to a worker, want %d", test.memory, test.slots, got, test.want)
		}
	}
	if host := hostMemory(); DefaultWorkerMemory(0, 1) > host || host == 0 {
		t.Errorf("one worker gets %d of the host's %d bytes", DefaultWorkerMemory(0, 1), host)
	}
}

// A supervisor with credentials that is not root is refused, unless its user says that workers may read them.
func TestOwnUserAndKeys(t *testing.T) {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		runAs string
		keys  bool
		want  string
	}{
		{"", false, ""}, {me.Username, true, ""}, {me.Username, false, ""},
		{"", true, "--run-as " + me.Username}, {"another", true, "only root"}, {"another", false, "only root"},
	} {
		err := checkOwnUser(test.runAs, test.keys)
		if (err == nil) != (test.want == "") || err != nil && (!errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("run as %q, keys %v: %v, want %q", test.runAs, test.keys, err, test.want)
		}
	}
}

func TestNeed(t *testing.T) {
	demanding, undemanding := cluster.Operator{Name: "a", CPU: 50, Memory: 100 << 20}, cluster.Operator{Name: "b"}
	system := cluster.Operator{Name: "s", System: true}
	onDisk, d := cluster.Operator{Name: "d", Cache: 512 << 20}, msgid.Alias{Operator: "d"}
	a, b, c := msgid.Alias{Operator: "a"}, msgid.Alias{Operator: "b"}, msgid.Alias{Operator: "s"}
	for _, test := range []struct {
		tasks []msgid.Alias
		want  need
		words string
	}{
		{[]msgid.Alias{a, a}, need{Memory: 200 << 20, CPU: 100}, "memory 200 MiB by it, CPU 100 % of a core by it"},
		{[]msgid.Alias{b}, need{Memory: 1 << 30, Undeclared: true}, "memory 1024 MiB by it (this host's default)"},
		{[]msgid.Alias{d}, need{Memory: 1 << 30, Undeclared: true}, "memory 1024 MiB by it (this host's default)"},
		{[]msgid.Alias{d, d}, need{Memory: 1152 << 20}, "memory 1152 MiB by it"},
		{[]msgid.Alias{a, b}, need{Memory: 164 << 20}, "memory 164 MiB by it"},
		{[]msgid.Alias{a, c}, need{Memory: 164 << 20, CPU: 50}, "memory 164 MiB by it, CPU 50 % of a core by it"},
	} {
		r := &cluster.Record{Spec: cluster.Spec{Operators: []cluster.Operator{demanding, undemanding, system, onDisk}}}
		w := &core.Desired{Record: r, Placement: &cluster.Placement{Tasks: test.tasks[:1], Standbys: test.tasks[1:]}}
		if got := needOf(w, 1<<30); got != test.want || got.words("by it", "by it") != test.words {
			t.Errorf("%v need %+v, %s", test.tasks, got, got.words("by it", "by it"))
		}
	}
	if n := (need{}); n.words("by it", "by it") != "none: no operator declares a demand" {
		t.Errorf("no limits are described as %q", n.words("by it", "by it"))
	}
}

func TestCgroups(t *testing.T) {
	base := t.TempDir()
	read := func(path ...string) string {
		text, err := os.ReadFile(filepath.Join(append([]string{base}, path...)...))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	if _, err := openCgroups(base); !errors.Is(err, errNoCgroups) {
		t.Errorf("a directory that is no cgroup: %v", err)
	}
	if err := write(filepath.Join(base, "cgroup.controllers"), "cpu io memory pids\n"); err != nil {
		t.Fatal(err)
	}
	g, err := openCgroups(base)
	if err != nil {
		t.Fatal(err)
	}
	if got := read("cgroup.subtree_control"); got != "+memory +cpu +pids" {
		t.Errorf("subtree_control %q", got)
	}
	slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me", Number: 2}
	if err := g.put(slot, 123, need{Memory: 512 << 20, CPU: 250}, 99); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"memory.max": "536870912", "cpu.max": "250000 100000", "cgroup.procs": "123", "memory.oom.group": "1", "pids.max": "99",
	} {
		if got := read("worker-me-words-aaaaaaaa-2", file); got != want {
			t.Errorf("%s is %q, want %q", file, got, want)
		}
	}
	if err := g.put(slot, 123, need{}, 99); err != nil || read("worker-me-words-aaaaaaaa-2", "memory.max") != "max" {
		t.Errorf("no limit: %v", err)
	}
	if err := write(filepath.Join(g.of(slot), "memory.events"), "low 0\noom 3\noom_kill 2\noom_group_kill 1\n"); err != nil {
		t.Fatal(err)
	}
	if n := g.oomKills(slot); n != 2 {
		t.Errorf("%d OOM kills, want 2", n)
	}
	g.kill(slot)
	if got := read("worker-me-words-aaaaaaaa-2", "cgroup.kill"); got != "1" {
		t.Errorf("cgroup.kill %q", got)
	}
	other := slot
	if other.Supervisor = "you"; g.of(other) == g.of(slot) {
		t.Errorf("two supervisors have the same cgroup, %s", g.of(slot))
	}
	if got := ownCgroup("3:cpu:/x\n0::/system.slice/askback.service\n"); got != "/system.slice/askback.service" {
		t.Errorf("own cgroup %q", got)
	}
}

// A supervisor that is a service enables no controller in the cgroup of its unit: systemd could not start it there again.
func TestCgroupsOfAService(t *testing.T) {
	slice, self := t.TempDir(), strconv.Itoa(os.Getpid())
	cgroup := func(name, procs string) string {
		dir := filepath.Join(slice, name)
		must.Do(t, os.Mkdir(dir, 0o755))
		for file, text := range map[string]string{"controllers": "cpu memory pids", "type": "domain", "procs": procs, "subtree_control": ""} {
			must.Do(t, write(filepath.Join(dir, "cgroup."+file), text))
		}
		return dir
	}
	read := func(path ...string) string {
		text, _ := os.ReadFile(filepath.Join(path...))
		return string(text)
	}
	own := cgroup("askback-supervisor.service", self)
	if _, err := cgroupsNear(own); !errors.Is(err, errNoWorkersUnit) {
		t.Errorf("without the workers' unit: %v", err)
	}
	workers := cgroup(workersUnit, "77\n")
	for _, at := range []string{own, filepath.Join(own, leaf)} {
		if g, err := cgroupsNear(at); err != nil || g.base != workers || !g.limits || read(workers, idle, "cgroup.procs") != "77" {
			t.Errorf("in %s: %+v, %v", at, g, err)
		}
	}
	if got := read(own, "cgroup.subtree_control"); got != "" {
		t.Errorf("the supervisor's unit has the controllers %q", got)
	}
	// Elsewhere it uses its own cgroup, and moves no process but itself.
	scope := cgroup("run.scope", self+"\n78\n")
	if g, err := cgroupsNear(scope); err != nil || g.base != scope || !g.limits || read(scope, leaf, "cgroup.procs") != self {
		t.Errorf("in a scope: %+v, %v", g, err)
	}
	unit, err := os.ReadFile("../../../deploy/systemd/askback-supervisor.service")
	if must.Do(t, err); !strings.Contains(string(unit), "\nRequires="+workersUnit+"\n") {
		t.Errorf("the supervisor's unit does not require %s", workersUnit)
	}
}

// A heartbeat goes to the worker manager of the slot that its subject names, unread.
func TestHeartbeatsReachTheirManager(t *testing.T) {
	slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me", Number: 2}
	s := &Supervisor{subjects: "askback"}
	m := &workerManager{slot: slot, heartbeats: make(chan *nats.Msg, 1), core: core.NewManager(nil, slot, 0, true, nil)}
	s.managers = map[cluster.WorkerSlot]*workerManager{slot: m}
	for subject, heard := range map[string]bool{
		s.subjects.WorkerHeartbeat(slot): true, "askback.heartbeat.worker.words-aaaaaaaa.me.1": false, "askback.heartbeat.worker": false, "": false,
		"askback.heartbeat.worker.words-aaaaaaaa.you.2": false,
	} {
		s.onHeartbeat(&nats.Msg{Subject: subject, Data: []byte("not even JSON")})
		if got := len(m.heartbeats) == 1; got != heard {
			t.Errorf("%q is received: %v", subject, got)
		} else if got {
			m.onHeartbeat(<-m.heartbeats)
		}
	}
}

func TestCauses(t *testing.T) {
	for want, e := range map[string]ending{
		"it ended by itself":                            {exit: exit{known: true}},
		"exit status 2: panic: x":                       {exit: exit{known: true, code: 2}, report: report{line: "panic: x", reason: true}},
		"exit status 76: other plan":                    {exit: exit{known: true, code: cluster.ExitRefused}, report: report{line: "other plan"}},
		`exit status 3; last output: "tuple 7 is fine"`: {exit: exit{known: true, code: 3}, report: report{line: "tuple 7 is fine"}},
		"killed by signal 9 (killed)":                   {exit: exit{known: true, signal: syscall.SIGKILL}, report: report{line: "x"}},
		"OOM-killed, limit 512 MiB":                     {exit: exit{known: true, signal: syscall.SIGKILL}, oom: true, limit: "512 MiB"},
		"ended, it is not known how":                    {},
		"it was silent for 3s, killed":                  {hung: "it was silent for 3s, killed", exit: exit{known: true, signal: syscall.SIGKILL}},
	} {
		if got := withhold.Reveal(e.cause()); got != want {
			t.Errorf("%+v: %q, want %q", e, got, want)
		}
	}
}

// A process killed from outside is started again at once; one that has killed itself is not.
func TestBlame(t *testing.T) {
	killed := exit{known: true, signal: syscall.SIGKILL}
	for _, test := range []struct {
		e    ending
		want bool
	}{
		{ending{exit: killed}, true},
		{ending{exit: killed, oom: true}, false},
		{ending{exit: killed, hung: "it was silent"}, false},
		{ending{exit: exit{known: true, signal: syscall.SIGSEGV}}, false},
		{ending{exit: exit{known: true, code: 1}}, false},
		{ending{}, false},
	} {
		if got := test.e.killedByOthers(); got != test.want {
			t.Errorf("%+v: %v", test.e, got)
		}
	}
}

// A worker whose tasks run elsewhere, or that cannot run its assignment, is not started again; one that was killed since it hung is.
func TestEndings(t *testing.T) {
	for _, test := range []struct {
		e         ending
		permanent bool
		stopped   string
	}{
		{ending{exit: exit{known: true}}, false, ""},
		{ending{exit: exit{known: true, code: cluster.ExitFenced}}, true, ": exit status 75"},
		{ending{exit: exit{known: true, code: cluster.ExitRefused}}, true, ": exit status 76"},
		{ending{exit: exit{known: true, code: cluster.ExitRefused}, hung: "it was silent"}, false, ": it was silent"},
		{ending{exit: exit{code: cluster.ExitRefused}}, false, ": ended, it is not known how"},
		{ending{exit: exit{known: true, signal: syscall.SIGKILL}}, false, ": it did not end in time, and was killed"},
		{ending{exit: exit{known: true, signal: syscall.SIGTERM}}, false, ": killed by signal 15 (terminated)"},
	} {
		if got := test.e.permanent(); got != test.permanent {
			t.Errorf("%+v: permanent %v", test.e, got)
		}
		if got := test.e.stopped(); got != test.stopped {
			t.Errorf("%+v: stopped %q, want %q", test.e, got, test.stopped)
		}
	}
}

// A worker without a declared demand has no limits, and a spare process has little memory of its own.
func TestLimits(t *testing.T) {
	for _, test := range []struct {
		n      need
		env    string
		rlimit int64
		spare  int64
	}{
		{need{}, "[]", 0, spareMemory},
		{need{Memory: 100 << 20, CPU: 100}, "[GOMEMLIMIT=94371840 GOMAXPROCS=1]", 100<<20 + reserved, 100 << 20},
		{need{Memory: 1 << 30, CPU: 101}, "[GOMEMLIMIT=966367638 GOMAXPROCS=2]", 1<<30 + reserved, spareMemory},
	} {
		if env := fmt.Sprint((&limiter{}).env(test.n)); env != test.env || test.n.rlimit() != test.rlimit || test.n.ofSpare().Memory != test.spare {
			t.Errorf("%+v: %s, data of %d bytes, a spare process of %d", test.n, env, test.n.rlimit(), test.n.ofSpare().Memory)
		}
	}
	if size(3<<20) != "3 MiB" || size(3<<9) != "1 KiB" || size(1<<30+1) != "1024 MiB" {
		t.Error(size(3<<20), size(3<<9), size(1<<30+1))
	}
}

func TestReport(t *testing.T) {
	for want, text := range map[string]string{
		"panic: no":         "hello\npanic: no\n\ngoroutine 1 [running]:\nmain.main()\n",
		"bad: it is so":     `{"level":"error","msg":"bad","error":"it is so"}` + "\n\n",
		"the end":           "a\nthe end",
		"fatal error: heap": "fatal error: heap\nstack\n",
	} {
		o := &output{path: filepath.Join(t.TempDir(), "output"), most: 1 << 20}
		if err := write(o.path, "panic: of an earlier process\n"); err != nil {
			t.Fatal(err)
		}
		before := o.mark()
		r := &relayed{output: o}
		r.write([]byte(text))
		r.close()
		if got := o.report(before); got.line != want || got.oom || got.reason != (strings.HasPrefix(want, "panic") || strings.HasPrefix(want, "fatal")) {
			t.Errorf("%q: %+v, want %q", text, got, want)
		}
	}
	o := &output{path: filepath.Join(t.TempDir(), "output")}
	if err := write(o.path, "runtime/cgo: pthread_create failed: Resource temporarily unavailable\nSIGABRT: abort\ngs     0x0\n"); err != nil {
		t.Fatal(err)
	}
	if got := o.report(mark{}); !got.noThread || got.oom {
		t.Errorf("%+v, want that it got no thread", got)
	}
	if err := write(o.path, "runtime: out of memory: cannot allocate 4194304-byte block (1 in use)\nfatal error: out of memory\n\ngoroutine 1:\n"); err != nil {
		t.Fatal(err)
	}
	if got := o.report(mark{}); !got.oom {
		t.Errorf("%+v, want out of memory", got)
	}
}
