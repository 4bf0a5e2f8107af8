package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// built holds the programs, which all tests share.
var built struct {
	sync.Once
	dir    string
	err    error
	remove func() error
}

// stripped is the flag of the go command for programs without symbols. They are a third smaller,
// and a cluster copies a program six times and hashes it at each start.
const stripped = "-ldflags=-s"

// programs builds the binaries once, and returns where they are.
func programs(t testing.TB) string {
	t.Helper()
	built.Do(func() {
		if built.dir, built.err = os.MkdirTemp("", "askback-programs-"); built.err != nil {
			return
		}
		if built.remove, built.err = janitor.Start(janitor.Remove, built.dir); built.err != nil {
			return
		}
		args := []string{"build", "-o", built.dir + string(filepath.Separator)}
		if _, benchmark := t.(*testing.B); benchmark {
			args = append(args, "./internal/tests/clustertest/pulse")
		} else {
			args = append(args, stripped)
		}
		build := exec.Command("go", append(args, "./cmd/askback", "./cmd/nimbus", "./cmd/supervisor", "./examples/wordcount",
			"./internal/tests/clustertest/counter", "./internal/tests/clustertest/hostile", "./internal/tests/clustertest/ledger",
			"./internal/tests/clustertest/faulty", "./internal/tests/clustertest/tally")...)
		build.Dir = filepath.Join("..", "..", "..")
		if out, err := build.CombinedOutput(); err != nil {
			built.err = fmt.Errorf("build: %w: %s", err, out)
			return
		}
		built.err = os.Chmod(built.dir, 0o755) // workers run as another user
	})
	if built.err != nil {
		t.Fatal(built.err)
	}
	return built.dir
}

func TestMain(m *testing.M) {
	code := m.Run()
	if built.remove != nil {
		if err := built.remove(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// A fixture is a cluster of real processes.
type fixture struct {
	t        testing.TB
	lab      *netlab.Lab
	op       *netlab.Host
	programs string
	dir      string // keys, stores, results
	servers  string // URLs
	open     bool   // "askback dev": one host, and no roles
	operator session

	natsHosts, nimbusHosts, hosts []*netlab.Host
	nats, nimbus, supervisors     []*netlab.Process

	natsEnv, nimbusArgs, supervisorArgs []string // besides the usual

	// extra is added to the time limits of commands and conditions, where they wait for work on large state.
	extra time.Duration
}

// prepare makes what every fixture needs, and the host of the operator.
func prepare(t testing.TB) *fixture {
	t.Helper()
	// The directory comes first, since it must outlive the processes of the lab.
	f := &fixture{t: t, dir: directory(t), lab: netlab.New(t), programs: programs(t)}
	if _, test := t.(*testing.T); test { // others run beside it
		// A server that mostly waits spends much of its time on waking its second thread.
		f.natsEnv = nightly.Pick([]string{"GOMAXPROCS=1"}, nil)
	}
	f.op = f.lab.Host("op")
	return f
}

// directory makes the directory of a fixture. NATS servers sync each write, and those of several clusters would wait
// for one disk, which the compiler uses too. So only benchmarks and the nightly run use the disk.
func directory(t testing.TB) string {
	t.Helper()
	if _, test := t.(*testing.T); !test || nightly.Long() {
		return janitor.Dir(t, "askback-cluster-")
	}
	dir := disktest.Mount(t, 64<<30).Dir // servers reserve much more than they write
	must.Do(t, os.Chmod(dir, 0o755))
	return dir
}

// develop starts a cluster on one host: NATS, nimbus and a supervisor in one process, without TLS.
func develop(t testing.TB, slots int) *fixture {
	t.Helper()
	f := prepare(t)
	f.servers, f.open = "nats://127.0.0.1:4222", true
	f.nats = []*netlab.Process{f.op.Start("dev", f.program("askback"), "dev", "--slots", strconv.Itoa(slots),
		"--dir", filepath.Join(f.dir, "dev"), "--listen", "127.0.0.1:4222")}
	f.operator = f.connect("operate")
	f.awaitSupervisors(1)
	return f
}

// start starts a cluster.
func start(t testing.TB) *fixture { return prepare(t).start("") }

// start starts a cluster whose NATS servers keep their stores in a directory; "" is one of the fixture.
func (f *fixture) start(store string) *fixture {
	f.t.Helper()
	store = cmp.Or(store, filepath.Join(f.dir, "store"))
	var addresses, urls []string
	for n := range 3 {
		h := f.lab.Host(fmt.Sprintf("n%d", n+1))
		f.natsHosts = append(f.natsHosts, h)
		addresses = append(addresses, h.IP)
		urls = append(urls, "tls://"+h.IP+":4222")
	}
	f.servers = strings.Join(urls, ",")
	for n := range 2 {
		f.nimbusHosts = append(f.nimbusHosts, f.lab.Host(fmt.Sprintf("m%d", n+1)))
	}
	for n := range 3 {
		f.hosts = append(f.hosts, f.lab.Host(fmt.Sprintf("s%d", n+1)))
	}
	f.run("auth", "init", f.keys(), "--servers", strings.Join(addresses, ","), "--supervisors", "s1,s2,s3",
		"--store", store)
	f.nats, f.nimbus, f.supervisors = make([]*netlab.Process, 3), make([]*netlab.Process, 2), make([]*netlab.Process, 3)
	for n := range f.nats {
		f.startNATS(n)
	}
	for n := range f.nimbus {
		f.startNimbus(n)
	}
	for n := range f.supervisors {
		f.startSupervisor(n)
	}
	f.operator = f.connect("operate")
	f.awaitSupervisors(3)
	return f
}

// awaitSupervisors waits until a new cluster has a leading nimbus, and so many supervisors are up.
func (f *fixture) awaitSupervisors(n int) {
	f.t.Helper()
	f.await(fmt.Sprintf("%d supervisors are up", n), func() bool {
		l, err := request[cluster.ListReply](f.operator, time.Second, cluster.VerbList, struct{}{})
		return err == nil && len(view.OfList(l).Supervisors) == n &&
			!slices.ContainsFunc(view.OfList(l).Supervisors, func(h view.Supervisor) bool { return h.State != "up" })
	})
}

// A part is a part of a test that shares its cluster with others.
type part struct {
	name string
	test func(*fixture)
}

// parts runs parts of a test, one after another, on one cluster: to start a cluster takes longer than to hurt it. A part that
// fails does not end the others. It may leave the cluster in pieces, so the next one gets a new cluster.
func parts(t *testing.T, begin func(testing.TB) *fixture, all []part) {
	var f *fixture
	for _, p := range all {
		if f == nil {
			f = begin(t)
		}
		late := false
		passed := t.Run(p.name, func(t *testing.T) {
			defer func() { late = t.Skipped() }()
			of := *f
			of.t = t
			defer f.lab.For(t)()
			p.test(&of)
		})
		if !passed || late {
			f.operator.Close()
			f.lab.KillAll()
			f = nil
		}
	}
}

func (f *fixture) keys() string { return filepath.Join(f.dir, "keys") }

func (f *fixture) key(name string) string { return filepath.Join(f.keys(), name) }

func (f *fixture) program(name string) string { return filepath.Join(f.programs, name) }

func (f *fixture) connection(who string) []string {
	if f.open {
		return []string{"--server", f.servers}
	}
	return []string{"--server", f.servers, "--creds", f.key(who + ".creds"), "--ca", f.key("ca.pem")}
}

func (f *fixture) startNATS(n int) {
	f.nats[n] = f.natsHosts[n].Start("nats", slices.Concat([]string{"env"}, f.natsEnv, []string{f.program("askback"), "server",
		"--config", f.key(fmt.Sprintf("server-%d.conf", n+1)), "--http", "127.0.0.1:8080"})...)
}

// awaitNATS waits until a NATS server reports that its copies of all streams are current.
func (f *fixture) awaitNATS(n int) {
	f.t.Helper()
	const get = `exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /readyz HTTP/1.0\r\nHost: 127.0.0.1:8080\r\n\r\n' >&3 && cat <&3`
	var answer []byte
	var err error
	ready := within(awaitLimit, func() bool {
		answer, err = f.natsHosts[n].Run(f.t.Context(), "timeout", "10", "bash", "-c", get)
		return bytes.HasPrefix(answer, []byte("HTTP/1.0 200 "))
	})
	if ready {
		return
	}
	_, reason, _ := strings.Cut(string(answer), "\r\n\r\n")
	if err != nil {
		reason = err.Error()
	}
	suite.OutOfTime(f.t, "not within %v: NATS server %d is ready: %s\nthe end of its output:\n%s",
		awaitLimit, n+1, strings.TrimSpace(reason), f.nats[n].Tail(8000))
}

func (f *fixture) startNimbus(n int) {
	f.nimbus[n] = f.nimbusHosts[n].Start("nimbus", slices.Concat([]string{f.program("nimbus"), "--name", fmt.Sprintf("m%d", n+1),
		"--trust", f.key("trust"), "--issuer", f.key("issuer.json")}, f.connection("nimbus"), f.nimbusArgs)...)
}

func (f *fixture) startSupervisor(n int) {
	name := fmt.Sprintf("s%d", n+1)
	f.supervisors[n] = f.hosts[n].Start("supervisor", slices.Concat([]string{f.program("supervisor"), "--name", name, "--slots", "2",
		"--dir", filepath.Join(f.dir, name), "--trust", f.key("trust")}, f.connection("supervisor-"+name), f.supervisorArgs)...)
}

// askback runs the command line on the operator's host.
func (f *fixture) askback(as string, args ...string) ([]byte, error) {
	limit := 3*time.Minute + f.extra // other clusters and tests share the processors
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	out, err := f.op.Run(ctx, slices.Concat([]string{f.program("askback"), args[0]}, f.connection(as), args[1:])...)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the test has ended it after %v: %w", limit, err)
	}
	return out, err
}

// run runs the command line where no cluster is needed.
func (f *fixture) run(args ...string) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	if out, err := f.op.Run(ctx, append([]string{f.program("askback")}, args...)...); err != nil {
		f.t.Fatalf("%v\n%s", err, out)
	}
}

// operate runs a command as an operator and decodes the JSON that it prints. It tries again while no nimbus answers.
func operate[Answer any](f *fixture, args ...string) (answer Answer) {
	f.t.Helper()
	program := slices.Index(args, "--")
	if program < 0 {
		program = len(args)
	}
	args = slices.Insert(slices.Clone(args), program, "--json", "--timeout", "30s")
	out, err := f.askback("operate", args...)
	for deadline := time.Now().Add(40 * time.Second); unanswered(err) && time.Now().Before(deadline); {
		time.Sleep(200 * time.Millisecond)
		out, err = f.askback("operate", args...)
	}
	if err == nil {
		err = json.Unmarshal(out, &answer)
	}
	if err != nil {
		f.t.Fatalf("askback %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return answer
}

// unanswered reports whether a command has failed, by its exit status, because no nimbus answered.
func unanswered(err error) bool {
	var exit *exec.ExitError
	return errors.As(err, &exit) && exit.ExitCode() == 5
}

// eventually waits until something holds. The limit is one for a quiet machine with two cores; others get three times as long.
func (f *fixture) eventually(limit time.Duration, what string, holds func() bool) {
	f.t.Helper()
	limit = 3*limit + f.extra
	if !within(limit, holds) {
		f.t.Fatalf("not within %v: %s", limit, what)
	}
}

// awaitLimit is how long a test waits for its surroundings.
const awaitLimit = 90 * time.Second

// await is eventually for the surroundings of a test: a process starts, a leader is elected.
func (f *fixture) await(what string, holds func() bool) {
	f.t.Helper()
	if !within(awaitLimit, holds) {
		suite.OutOfTime(f.t, "not within %v: %s", awaitLimit, what)
	}
}

// within reports whether something holds within a time. It asks rarely: most news come with heartbeats.
func within(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// diff compares two sorted lists of counts, word by word.
func diff(got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("line %d is %q, want %q (%d and %d lines)", i+1, got[i], want[i], len(got), len(want))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%d lines, want %d", len(got), len(want))
	}
	return nil
}
