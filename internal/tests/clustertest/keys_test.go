package clustertest

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// loginFor is how long the credentials of workers hold in tests of their renewal. They are renewed after half of
// it, and the other half must outlast an election of the NATS servers and a takeover of nimbus.
const loginFor = 30 * time.Second

// TestKeys types docs/guides/keys.md while a job counts words. Afterwards each file that a host holds is another one,
// the old ones are of no use, and the counts are exact.
func TestKeys(t *testing.T) {
	suite.System(t)
	t.Parallel()
	page := string(must.Get(os.ReadFile(filepath.Join("..", "..", "..", "docs", "guides", "keys.md"))))
	f := prepare(t)
	f.nimbusArgs = []string{"--login-for", loginFor.String(), "--detection", "3s"}
	f.supervisorArgs = []string{"--secrets-key", f.key("secrets.seed")}
	f.start("")
	f.run("auth", "add", f.keys(), "alice", "--role", "operate")
	old := filepath.Join(f.dir, "old")
	must.Do(t, os.CopyFS(old, os.DirFS(f.keys())))
	r := f.submitWithSecrets("user-alice", "orders", 3, "db=old-db", "token=first")
	before := r.pids()

	for _, section := range []string{"Renew before the end", "Replace a key", "Revoke a person"} {
		r.types(shellBlocks(page, "## "+section))
	}
	for _, host := range []string{"s1", "s2", "s3"} {
		script := shellBlocks(page, "## Replace credentials")
		r.types(strings.NewReplacer("supervisor-a", "supervisor-"+host, "keys a\n", "keys "+host+"\n").Replace(script))
	}
	for n := range f.nimbus {
		f.nimbus[n].Kill()
		f.startNimbus(n)
	}
	for n := range f.supervisors {
		f.supervisors[n].Kill()
		f.startSupervisor(n)
	}
	f.distribute()
	for n := range f.nats { // so all connections and routes are made anew
		f.nats[n].End(syscall.SIGTERM)
		f.startNATS(n)
		f.awaitNATS(n)
	}
	f.awaitSupervisors(3)
	r.after(time.Second)
	if now := r.pids(); !slices.Equal(now, before) {
		t.Errorf("workers have restarted: %v, and now %v", before, now)
	}
	f.allReplaced(old)

	r.harmAll()
	r.kill(r.worker()) // its successor needs the adopted signature, and the secrets under the new key
	r.uses("old-db first")
	must.Do(t, os.WriteFile(filepath.Join(f.dir, "new-password"), []byte("new-db"), 0o600))
	r.types(shellBlocks(page, "## Change a secret"))
	r.usesNow("new-db first")
	r.delayed = true
	r.settle()
}

// types runs the lines of a script of the guide, beside the directory of the keys.
func (r *run) types(script string) {
	f := r.f
	f.t.Helper()
	if script == "" {
		f.t.Fatal("the guide has no such section")
	}
	for line := range strings.Lines(script) {
		switch line = strings.TrimSpace(line); line {
		case "distribute":
			f.distribute()
		case "sleep 1d":
			r.after(loginFor)
		default:
			f.t.Logf("$ %s\n%s", line, f.shell(line))
		}
	}
}

// shell runs a line as an operator.
func (f *fixture) shell(line string) string {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 3*time.Minute)
	defer cancel()
	out, err := f.op.Run(ctx, "env", "-C", f.dir, "PATH="+f.programs+":"+os.Getenv("PATH"), "ASKBACK_TIMEOUT=60s",
		"ASKBACK_SERVER="+f.servers, "ASKBACK_CA=keys/ca.pem", "ASKBACK_CREDS=keys/operate.creds", "bash",
		"-c", line+" 2>&1")
	if err != nil {
		f.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// distribute has the servers read their files again. All processes read theirs in the directory of the keys.
func (f *fixture) distribute() {
	f.t.Helper()
	for _, s := range f.nats {
		reloads := func() int { return strings.Count(s.Tail(1<<30), "Reloaded server configuration") }
		before := reloads()
		s.Signal(syscall.SIGHUP)
		f.eventually(20*time.Second, "a server has reloaded", func() bool { return reloads() > before })
	}
}

// allReplaced checks that each host's file differs from its copy in old, and that the old ones open nothing.
func (f *fixture) allReplaced(old string) {
	f.t.Helper()
	for _, name := range must.Get(fs.Glob(os.DirFS(old), "*.*")) {
		was, is := must.Get(os.ReadFile(filepath.Join(old, name))), must.Get(os.ReadFile(f.key(name)))
		if bytes.Contains(is, bytes.TrimSpace(was)) && name != "README.txt" {
			f.t.Errorf("%s still has its old content", name)
		}
	}
	for flag, refusal := range map[string]string{
		"--ca=" + filepath.Join(old, "ca.pem"):                 "unknown authority",
		"--creds=" + filepath.Join(old, "user-alice.creds"):    "Authorization Violation",
		"--creds=" + filepath.Join(old, "nimbus.creds"):        "Authorization Violation",
		"--creds=" + filepath.Join(old, "supervisor-s2.creds"): "Authorization Violation",
	} {
		if _, err := f.askback("view", "list", flag); err == nil || !strings.Contains(err.Error(), refusal) {
			f.t.Errorf("list %s: %v, want %q", flag, err, refusal)
		}
	}
	_, err := f.askback("operate", "secret", "orders", "--secrets-key", filepath.Join(old, "secrets.pub"),
		"--secret-file", "db="+f.key("trust"), "--timeout", "60s")
	if err == nil || !strings.Contains(err.Error(), "no supervisor can open db") {
		f.t.Errorf("a secret for the retired key: %v", err)
	}
}

// secretFlags returns the flags that give secrets, NAME=VALUE.
func (f *fixture) secretFlags(secrets ...string) []string {
	flags := []string{"--secrets-key", f.key("secrets.pub"), "--timeout", "60s"}
	for _, s := range secrets {
		name, value, _ := strings.Cut(s, "=")
		path := filepath.Join(f.dir, "secret-"+value)
		must.Do(f.t, os.WriteFile(path, []byte(value), 0o600))
		flags = append(flags, "--secret-file", name+"="+path)
	}
	return flags
}

// submitWithSecrets has a user start a word count whose workers write down their secrets.
func (f *fixture) submitWithSecrets(as, name string, workers int, secrets ...string) *run {
	f.t.Helper()
	r := f.newRun(name)
	r.text, r.gate = usual, f.shared(name+".gate")
	must.Get(f.askback(as, slices.Concat(
		[]string{"submit", f.program("counter"), "--name", name, "--workers", strconv.Itoa(workers)},
		f.secretFlags(secrets...),
		[]string{"--", "-shows", f.shared(name + ".shows"), "-out", r.out, "-gate", r.gate, r.text.pattern()},
	)...))
	r.until("words are counted", func(d view.Description) bool {
		return slices.ContainsFunc(d.Tasks, func(t view.Task) bool {
			return t.Task.Operator == "count" && t.Consumed > 0
		})
	})
	return r
}

// pids returns the process ids of all workers, sorted.
func (r *run) pids() (all []int) {
	for _, w := range r.allWorkers() {
		all = append(all, w.PID)
	}
	slices.Sort(all)
	return all
}

// secrets returns what the live workers have written down, each text once. A worker that has ended counts as "ended".
func (r *run) secrets() []string {
	all := map[string]bool{}
	for _, pid := range r.pids() {
		text, err := os.ReadFile(filepath.Join(r.f.dir, r.name+".shows", strconv.Itoa(pid)))
		if err != nil || syscall.Kill(pid, 0) != nil {
			text = []byte("ended")
		}
		all[string(text)] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// uses waits until all workers run with these values of db and token.
func (r *run) uses(want string) {
	r.f.t.Helper()
	r.f.eventually(60*time.Second, "all workers have the secrets "+want, func() bool {
		return slices.Equal(r.secrets(), []string{want})
	})
}

// usesNow is uses after a command that promises that no live worker has other values.
func (r *run) usesNow(want string) {
	r.f.t.Helper()
	for _, text := range r.secrets() {
		if text != want && text != "ended" {
			r.f.t.Errorf("a worker has the secrets %q, want %q", text, want)
		}
	}
	r.uses(want)
}
