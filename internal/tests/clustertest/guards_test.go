package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/netlab"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestGuards has what comes with time: certificates end, people leave, and secrets and keys are replaced.
func TestGuards(t *testing.T) {
	suite.System(t)
	t.Parallel()
	parts(t, startSmall, []part{
		{"an expiry is announced", (*fixture).announced},
		{"a revoked submitter's job is named and adopted", (*fixture).adopted},
		{"secrets rotate and never return", (*fixture).rotated},
		{"the issuer is retired at once", (*fixture).retiredAtOnce},
		{"a reload revokes after a failed write", (*fixture).revokedAfterFullDisk},
	})
}

// startSmall starts a secured cluster with one process of each kind. Its files expire within days.
func startSmall(t testing.TB) *fixture {
	f := prepare(t)
	host := func(name string) []*netlab.Host { return []*netlab.Host{f.lab.Host(name)} }
	f.natsHosts, f.nimbusHosts, f.hosts = host("n1"), host("m1"), host("s1")
	f.nats, f.nimbus, f.supervisors = make([]*netlab.Process, 1), make([]*netlab.Process, 1), make([]*netlab.Process, 1)
	f.servers = "tls://" + f.natsHosts[0].IP + ":4222"
	f.nimbusArgs = []string{"--http", "127.0.0.1:8080", "--detection", "3s"}
	f.supervisorArgs = []string{"--http", "127.0.0.1:8080", "--secrets-key", f.key("secrets.seed")}
	f.run("auth", "init", f.keys(), "--servers", f.natsHosts[0].IP, "--supervisors", "s1",
		"--store", filepath.Join(f.dir, "store"), "--validity", "20h", "--user-validity", "241h")
	f.startNATS(0)
	f.startNimbus(0)
	f.startSupervisor(0)
	f.operator = f.connect("operate")
	f.awaitSupervisors(1)
	return f
}

// metric returns the value of a series of the process on a host; 0 if it has none.
func (f *fixture) metric(h *netlab.Host, series string) float64 {
	const get = `exec 3<>/dev/tcp/127.0.0.1/8080 &&
		printf 'GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' >&3 && cat <&3`
	page := must.Get(h.Run(f.t.Context(), "timeout", "30", "bash", "-c", get))
	found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (\S+)$`).FindSubmatch(page)
	if found == nil {
		return 0
	}
	return must.Get(strconv.ParseFloat(string(found[1]), 64))
}

func (f *fixture) announced() {
	const day = 24 * time.Hour
	ends := []struct {
		at         *netlab.Host
		kind, name string
		left       time.Duration
	}{
		{f.natsHosts[0], "certificate", "NATS server server-1", day},
		{f.nimbusHosts[0], "certificate", "NATS server server-1", day},
		{f.nimbusHosts[0], "credentials", "nimbus m1", 11 * day},
		{f.nimbusHosts[0], "credentials", "user operate", 11 * day},
		{f.hosts[0], "credentials", "supervisor s1", 11 * day},
	}
	left := func(at *netlab.Host, kind, name string) time.Duration {
		series := fmt.Sprintf(`askback_expiry_timestamp_seconds{kind=%q,name=%q}`, kind, name)
		return time.Until(time.Unix(int64(f.metric(at, series)), 0))
	}
	for _, e := range ends {
		f.eventually(20*time.Second, "a metric and list tell of "+e.name, func() bool {
			got := left(e.at, e.kind, e.name)
			return e.left-day < got && got < e.left && strings.Contains(f.shell("askback list"), e.name+" expires in")
		})
	}
	if got := left(f.nimbusHosts[0], "authority", "askback authority"); got < 3000*day {
		f.t.Errorf("the CA expires in %v", got)
	}
	for _, p := range slices.Concat(f.nats, f.nimbus, f.supervisors) {
		if !strings.Contains(p.Tail(1<<20), "expires in") {
			f.t.Errorf("%s has not warned", p.Name)
		}
	}

	f.run("auth", "renew", f.keys())
	f.distribute()
	f.eventually(20*time.Second, "list announces nothing", func() bool {
		return !strings.Contains(f.shell("askback list"), "expire")
	})
	for _, e := range ends {
		if got := left(e.at, e.kind, e.name); got < 360*day {
			f.t.Errorf("%s expires in %v after its renewal", e.name, got)
		}
	}
}

func (f *fixture) adopted() {
	f.run("auth", "add", f.keys(), "leaver", "--role", "operate")
	r := f.submitWithSecrets("user-leaver", "left", 1, "db=a", "token=b")
	must.Get(f.askback("user-leaver", "upgrade", r.name, f.program("counter"), "--timeout", "60s"))
	if said := f.shell("askback auth revoke keys user-leaver"); !strings.Contains(said, "askback adopt left") {
		f.t.Errorf("revoke does not name the job: %s", said)
	}
	// The server has not reloaded yet.
	_, err := f.askback("user-leaver", "deactivate", r.name)
	if err == nil || !strings.Contains(err.Error(), "revoked") {
		f.t.Errorf("a revoked user's request: %v", err)
	}
	f.distribute()
	warned := func(d view.Description) bool {
		return slices.ContainsFunc(d.Problems, func(p view.Problem) bool { return p.Kind == health.Keys })
	}
	r.until("the job is warned of", warned)
	_, err = f.askback("operate", "rollback", r.name)
	if err == nil || !strings.Contains(err.Error(), "askback adopt") {
		f.t.Errorf("a rollback to a revoked signer's program: %v", err)
	}
	r.kill(r.worker())
	f.eventually(60*time.Second, "neither a new process nor the spare one is started", func() bool {
		return r.look().Topology.Status == cluster.Failed
	})

	operate[view.Topology](f, "adopt", r.name)
	r.uses("a b")
	if warned(r.look()) {
		f.t.Error("an adopted job is warned of")
	}
	f.shell("askback rollback " + r.name)
	r.harmAll()
	r.settle()
}

func (f *fixture) rotated() {
	r := f.submitWithSecrets("operate", "rotated", 1, "db=db1", "token=token1")
	r.uses("db1 token1")
	for _, step := range []struct {
		command []string
		secrets []string
		want    string
	}{
		{[]string{"secret", r.name}, []string{"token=token2"}, "db1 token2"},
		{[]string{"upgrade", r.name, f.program("counter")}, nil, "db1 token2"},
		{[]string{"secret", r.name, "--no-drain"}, []string{"db=db2"}, "db2 token2"},
		{[]string{"rollback", r.name}, nil, "db2 token2"},
		{[]string{"upgrade", r.name, f.program("counter")}, []string{"token=token3"}, "db2 token3"},
		{[]string{"rollback", r.name}, nil, "db2 token3"},
		{[]string{"rebalance", r.name, "--parallel", "count=3"}, nil, "db2 token3"},
		{[]string{"upgrade", r.name, f.program("counter")}, nil, "db2 token3"},
		{[]string{"secret", r.name, "--remove", "token"}, nil, "db2 "},
		{[]string{"rollback", r.name}, nil, "db2 "},
	} {
		args := append(step.command, "--timeout", "60s")
		if step.secrets != nil {
			args = append(args, f.secretFlags(step.secrets...)...)
		}
		if out, err := f.askback("operate", args...); err != nil {
			f.t.Fatalf("%v: %v\n%s", step.command, err, out)
		}
		r.usesNow(step.want)
	}
	if _, err := f.askback("operate", "secret", r.name, "--remove", "db", "--timeout", "60s"); err == nil {
		f.t.Error("a secret that the program needs was removed")
	}
	r.usesNow("db2 ")
	give := func(value string) error {
		_, err := f.askback("operate", append([]string{"secret", r.name}, f.secretFlags("db="+value)...)...)
		return err
	}
	f.eventually(60*time.Second, "the command tells of a password that the source finds wrong", func() bool {
		err := give("wrong") // on a busy machine that can show too late
		must.Do(f.t, give("right"))
		return err != nil && strings.Contains(err.Error(), "the password is wrong")
	})
	r.usesNow("right ")
	r.harmAll()
	r.settle()
}

func (f *fixture) retiredAtOnce() {
	r := f.submitWithSecrets("operate", "issued", 1, "db=a", "token=b")
	before := r.pids()
	r.harmAll()
	for _, step := range []string{"add", "use", "retire"} {
		f.run("auth", "rotate", f.keys(), "issuer", step)
		f.distribute()
	}
	r.until("the worker is restarted, since its login is refused", func(d view.Description) bool {
		return !unheard(d.Workers[0]) && d.Workers[0].PID != before[0]
	})
	r.settle()
}

func (f *fixture) revokedAfterFullDisk() {
	server := f.nats[0]
	r := f.submitWithSecrets("operate", "full", 1, "db=a", "token=b")
	limit := func(bytes uint64) {
		most := &unix.Rlimit{Cur: bytes, Max: unix.RLIM_INFINITY}
		must.Do(f.t, unix.Prlimit(server.PID(), unix.RLIMIT_FSIZE, most, nil))
	}
	logged := func(text string) {
		f.eventually(60*time.Second, "the server logs: "+text, func() bool {
			return strings.Contains(server.Tail(1<<30), text)
		})
	}
	revoke := func(name string) {
		f.run("auth", "add", f.keys(), name, "--role", "operate")
		f.run("auth", "revoke", f.keys(), "user-"+name)
		server.Signal(syscall.SIGHUP)
		f.eventually(30*time.Second, "the server refuses "+name, func() bool {
			_, err := f.askback("user-"+name, "list", "--timeout", "1s")
			return err != nil && strings.Contains(err.Error(), "Authorization Violation")
		})
	}
	must.Do(f.t, os.Truncate(server.Log, 0)) // the limit holds for that file too
	limit(100_000)                           // stands for a full disk
	logged("too large")
	revoke("during")
	limit(unix.RLIM_INFINITY)
	logged("takes writes again")
	revoke("after")
	if f.metric(f.natsHosts[0], "askback_server_reload_failed") != 0 {
		f.t.Error("the reload counts as failed")
	}
	passes := r.finish()
	r.until("the count is complete", func(d view.Description) bool { return d.Topology.Status == cluster.Completed })
	r.compare(passes)

	must.Do(f.t, os.WriteFile(f.key("server-1.key"), nil, 0o600))
	server.Signal(syscall.SIGHUP)
	f.eventually(20*time.Second, "a refused reload has a metric", func() bool {
		return f.metric(f.natsHosts[0], "askback_server_reload_failed") == 1
	})
}
