package netlab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

// A Lab is a network of hosts. Its methods are for the test's goroutine.
type Lab struct {
	t     testing.TB
	id    string // part of the names of namespaces and links
	hub   string // the namespace of the bridge
	dir   string // of the processes' output
	hosts []*Host
}

// labs numbers the labs of one process.
var labs atomic.Int64

// New makes an empty network.
func New(t testing.TB) *Lab {
	t.Helper()
	suite.Uses(t, "network namespaces")
	if os.Geteuid() != 0 {
		suite.Lacks(t, "only root can make network namespaces: run this test as root")
	}
	if _, err := exec.LookPath("ip"); err != nil {
		suite.Lacks(t, "network namespaces need the command ip: install Debian's package iproute2")
	}
	l := &Lab{t: t, id: fmt.Sprintf("ab%d-%d", os.Getpid(), labs.Add(1)), dir: janitor.Dir(t, "askback-lab-")}
	l.hub = l.id + "-hub"
	janitor.After(t, dismantle, l.id)
	t.Cleanup(l.KillAll)
	l.run("ip", "netns", "add", l.hub)
	l.in(l.hub, "link", "add", "bridge", "type", "bridge")
	l.in(l.hub, "link", "set", "bridge", "up")
	return l
}

// dismantle is the script that kills all processes of the lab $1, and deletes its namespaces.
const dismantle = `
empty() { pids=$(ip netns pids "$1"); [ -z "$pids" ] || { kill -KILL $pids; false; }; }
failed=0
for space in $(ip netns list | grep -o "^$1-[^ ]*"); do
	retry empty "$space" && ip netns del "$space" || failed=1
done
exit $failed`

// Dir returns the directory with the output of all processes. It is their TMPDIR too.
func (l *Lab) Dir() string { return l.dir }

// For has failures of the network reported to t, a subtest, until end is called. Hosts still end with the test of New.
func (l *Lab) For(t testing.TB) (end func()) {
	whole := l.t
	l.t = t
	return func() { l.t = whole }
}

// Host adds a host to the network.
func (l *Lab) Host(name string) *Host {
	l.t.Helper()
	n := len(l.hosts) + 1
	h := &Host{lab: l, Name: name, IP: "10.77.0." + strconv.Itoa(n), space: l.id + "-" + name, port: "p" + strconv.Itoa(n)}
	l.run("ip", "netns", "add", h.space)
	l.hosts = append(l.hosts, h)
	l.run("ip", "link", "add", h.port, "netns", l.hub, "type", "veth", "peer", "name", "eth0", "netns", h.space)
	l.in(l.hub, "link", "set", h.port, "master", "bridge", "up")
	l.in(h.space, "addr", "add", h.IP+"/24", "dev", "eth0")
	l.in(h.space, "link", "set", "eth0", "up")
	l.in(h.space, "link", "set", "lo", "up")
	return h
}

// KillAll kills all processes on all hosts, with any parent. Hosts stay.
func (l *Lab) KillAll() {
	for _, h := range l.hosts {
		h.killAll()
	}
}

func (l *Lab) run(program string, args ...string) {
	l.t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		l.t.Fatalf("%s %s: %v: %s", program, strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
}

func (l *Lab) in(space string, args ...string) {
	l.t.Helper()
	l.run("ip", append([]string{"-n", space}, args...)...)
}

// A Host is one network namespace.
type Host struct {
	Name string
	IP   string

	lab         *Lab
	space, port string

	mu        sync.Mutex
	processes []*Process
}

// Namespace returns the file of the host's network namespace, for setns(2).
func (h *Host) Namespace() string { return "/var/run/netns/" + h.space }

// Down cuts the host's link: all packets in both directions are lost silently.
func (h *Host) Down() {
	h.lab.t.Helper()
	h.lab.in(h.lab.hub, "link", "set", h.port, "nomaster")
}

// Up ends Down.
func (h *Host) Up() {
	h.lab.t.Helper()
	h.lab.in(h.lab.hub, "link", "set", h.port, "master", "bridge")
}

// Mute drops the packets that the host sends; packets to it still arrive.
func (h *Host) Mute() {
	h.lab.t.Helper()
	h.traffic("add", "root", "tbf", "rate", "1kbit", "burst", "10", "limit", "10") // no packet is as short as the burst
}

// Unmute ends Mute.
func (h *Host) Unmute() {
	h.lab.t.Helper()
	h.traffic("del", "root")
}

func (h *Host) traffic(verb string, args ...string) {
	h.lab.t.Helper()
	h.lab.run("tc", append([]string{"-n", h.space, "qdisc", verb, "dev", "eth0"}, args...)...)
}

// command is a command on the host.
func (h *Host) command(ctx context.Context, argv []string) *exec.Cmd {
	c := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", h.space}, argv...)...)
	c.Env = append(os.Environ(), "TMPDIR="+h.lab.dir, "XDG_CONFIG_HOME="+h.lab.dir)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return c
}

// Run runs a command on the host and returns its standard output. An error has its standard error.
func (h *Host) Run(ctx context.Context, argv ...string) ([]byte, error) {
	var out, errs bytes.Buffer
	c := h.command(ctx, argv)
	c.Stdout, c.Stderr = &out, &errs
	if err := c.Run(); err != nil {
		return out.Bytes(), fmt.Errorf("%s on %s: %w: %s", filepath.Base(argv[0]), h.Name, err, bytes.TrimSpace(errs.Bytes()))
	}
	return out.Bytes(), nil
}

// Start starts a process on the host, in a group of its own. Its output goes to a file, whose end is shown when the
// test fails.
func (h *Host) Start(name string, argv ...string) *Process {
	h.lab.t.Helper()
	path := filepath.Join(h.lab.dir, h.Name+"-"+name+".log")
	out, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must.Do(h.lab.t, err)
	defer func() { _ = out.Close() }()
	cmd := h.command(context.Background(), argv)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := &Process{Name: name, Log: path}
	if p.Process, err = proc.Start(cmd, ""); err != nil {
		h.lab.t.Fatalf("start %s on %s: %v", name, h.Name, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.processes = append(h.processes, p)
	return p
}

// PIDs returns the ids of all processes on the host, with any parent.
func (h *Host) PIDs() (pids []int) {
	out, err := exec.Command("ip", "netns", "pids", h.space).Output()
	if err != nil {
		h.lab.t.Errorf("ip netns pids %s: %v", h.space, err)
	}
	for field := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(field); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Signal sends a signal to every process on the host; SIGSTOP pauses the host.
func (h *Host) Signal(sig syscall.Signal) {
	for _, pid := range h.PIDs() {
		_ = syscall.Kill(pid, sig) // it may have ended meanwhile
	}
}

func (h *Host) killAll() {
	for try := 0; try < 50 && len(h.PIDs()) > 0; try++ { // a killed process may have forked meanwhile
		h.Signal(syscall.SIGKILL)
		time.Sleep(20 * time.Millisecond)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.processes {
		p.Kill() // it may not have entered the namespace yet
		if h.lab.t.Failed() {
			h.lab.t.Logf("%s on %s:\n%s", p.Name, h.Name, p.Tail(4000))
		}
	}
	h.processes = nil
}

// A Process is a process that Start has started.
type Process struct {
	*proc.Process
	Name string
	Log  string // the file of its output
}

// Tail returns the last bytes of the process's output.
func (p *Process) Tail(most int64) string {
	text, err := os.ReadFile(p.Log)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, int64(len(text))-most):])
}
