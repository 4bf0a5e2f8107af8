package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/goleak"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/replaytest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// listen gets the numbers that operator even consumes in this process: in a replay.
var listen func(n int64)

// numbers is the topology that the test binary is. With the argument bad, operator even fails at number 2000.
func numbers(args ...string) *topology.Builder {
	bad, rate := slices.Contains(args, "bad"), 2000.0
	if slices.Contains(args, "trickle") {
		rate = trickle
	}
	b := topology.New("numbers")
	b.Spout("all", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(rate)).Fields("n")
	b.Bolt("even", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if listen != nil {
			listen(t.Int(0))
		}
		if t.Int(0)%2 != 0 {
			return nil
		}
		if bad && t.Int(0) == 2000 {
			return errors.New("two thousand")
		}
		return out.Row().Int(t.Int(0)).Emit()
	})).Parallel(2).Shuffle("all").Fields("even")
	b.Bolt("last", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("even")
	return b
}

// openDir is a directory that workers of another user pass through.
func openDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "askback-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.Chmod(dir, 0o711); err != nil {
		t.Fatal(err)
	}
	return dir
}

// A user types commands.
type user struct {
	t    *testing.T
	args []string // of every command
}

// run runs a command. On a busy machine nimbus may take longer to answer than the default timeout allows.
func (u user) run(verb string, args ...string) (out, progress string, err error) {
	return compared(u.t.Context(), slices.Concat([]string{verb, "--timeout", "30s"}, args, u.args)...)
}

func (u user) try(args ...string) (string, error) {
	out, progress, err := u.run(args[0], args[1:]...)
	return out + progress, err
}

func (u user) do(args ...string) string {
	u.t.Helper()
	out, err := u.try(args...)
	if err != nil {
		u.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// described waits until all tasks of the topology have processed tuples, and returns them and the processes.
func (u user) described(tasks int) (d view.Description) {
	u.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		out, _, err := compared(u.t.Context(), append([]string{"describe", "numbers", "--json"}, u.args...)...)
		running := 0
		if err == nil {
			d = view.Description{}
			if err := json.Unmarshal([]byte(out), &d); err != nil {
				u.t.Fatal(err)
			}
			for _, task := range d.Tasks {
				if task.Consumed+task.Emitted > 0 {
					running++
				}
			}
		}
		if running >= tasks {
			return d
		}
		if time.Now().After(deadline) {
			u.t.Fatalf("%d of %d tasks run: %v\n%s", running, tasks, err, out)
		}
	}
}

// With fewer slots than workers asked for, submit names the number of workers that the topology has.
func TestSubmitShort(t *testing.T) {
	suite.System(t)
	program := script(t)
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--slots", "1", "--dir", openDir(t))
	u := user{t, []string{"--server", address(t, out)}}
	if got := u.do("submit", program, "--workers", "2"); !strings.Contains(got, "4 tasks in 1 worker;") {
		t.Error(got)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// One command runs a whole cluster: programs are submitted, watched, restarted and explained, and Ctrl-C ends it all. On
// the same directory they go on.
func TestDev(t *testing.T) {
	suite.System(t)
	ignore, dir := goleak.IgnoreCurrent(), openDir(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--dir", dir)
	u := user{t, []string{"--server", address(t, out)}}
	if got := u.do("submit", program, "--workers", "2"); !strings.Contains(got, "4 tasks in 2 workers") {
		t.Error(got)
	}
	if _, err := u.try("submit", program); exitStatus(err) != exitConflict || !strings.Contains(err.Error(), "numbers") {
		t.Errorf("submitted twice: status %d, %v", exitStatus(err), err)
	}
	before := u.described(4)
	if got := u.do("tap", "numbers", "even>last", "--count", "2"); strings.Count(got, `"fields":{"even":`) != 2 {
		t.Error(got)
	}
	u.do("restart", "numbers", "even.1")
	var recovery *view.Recovery
	for deadline := time.Now().Add(20 * time.Second); recovery == nil && time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		var reply view.Events
		if err := json.Unmarshal([]byte(u.do("explain", "numbers", "--json")), &reply); err != nil {
			t.Fatal(err)
		}
		for _, e := range reply.Events {
			if e.Recovery != nil { // other events may follow it
				recovery = e.Recovery
			}
		}
	}
	if recovery == nil || recovery.Incarnation != 2 ||
		!replaytest.Exact(recovery.Missed, recovery.Replayed, recovery.Duplicates, recovery.ReplaySeconds >= 1) {
		t.Errorf("explained as %+v", recovery)
	}
	t.Run("replay", func(t *testing.T) { replayed(t, u) })
	if got := u.do("logs", "numbers", "--task", "even.1"); !strings.Contains(got, `"task":"even.1"`) {
		t.Errorf("logs are\n%s", got)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	gone(t, &before)

	out, stop = begin(t, "of the last run", "dev", "--listen", "127.0.0.1:0", "--dir", dir)
	u = user{t, []string{"--server", address(t, out)}}
	after := u.described(4)
	u.do("kill", "numbers", "--wait", "0s")
	if _, err := u.try("describe", "numbers"); exitStatus(err) != exitNotFound {
		t.Errorf("after kill: status %d, %v", exitStatus(err), err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	gone(t, &after)
	goleak.VerifyNone(t, ignore, natstest.UploadLeak)
}

// A program that fails is repaired, and the topology goes on from its log at the tuple that failed, in the same slots.
func TestResume(t *testing.T) {
	suite.System(t)
	ignore, dir := goleak.IgnoreCurrent(), openDir(t)
	program := script(t)
	out, stop := begin(t, "Ctrl-C ends", "dev", "--listen", "127.0.0.1:0", "--dir", dir)
	u := user{t, []string{"--server", address(t, out)}}
	user{t, []string{"--", "bad"}}.do(append([]string{"submit", program, "--workers", "2"}, u.args...)...)
	described := func() (d view.Description) {
		if err := json.Unmarshal([]byte(u.do("describe", "numbers", "--json")), &d); err != nil {
			t.Fatal(err)
		}
		return d
	}
	until := func(what string, is func(d view.Description) bool) view.Description {
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
			if d := described(); is(d) {
				return d
			} else if time.Now().After(deadline) {
				t.Fatalf("in vain waited until %s: %+v", what, d)
			}
		}
	}
	failed := until("it has failed", func(d view.Description) bool { return d.Topology.Status == "failed" })
	if f := failed.Topology.Failure; f == nil || f.Cause != "two thousand" || !strings.Contains(f.Tuple, "2000") {
		t.Errorf("failed with %+v", f)
	}
	if _, err := u.try("submit", program); exitStatus(err) != exitConflict || !strings.Contains(err.Error(), "--resume") {
		t.Errorf("submitted afresh: status %d, %v", exitStatus(err), err)
	}
	user{t, []string{"--"}}.do(append([]string{"submit", program, "--resume"}, u.args...)...) // without "bad"
	emitted := func(d view.Description, operator string) (n uint64) {
		for _, task := range d.Tasks {
			if task.Task.Operator == operator {
				n += task.Emitted
			}
		}
		return n
	}
	repaired := until("it goes on", func(d view.Description) bool { return d.Topology.Status == "active" && emitted(d, "even") > 2000 })
	for _, w := range repaired.Workers {
		for _, old := range failed.Workers {
			if w.PID == old.PID {
				t.Errorf("worker %s/%d still runs the old program", w.Supervisor, w.Slot)
			}
		}
	}
	if got := u.do("explain", "numbers"); !strings.Contains(got, "goes on with program") || !strings.Contains(got, "the program was replaced") {
		t.Error(got)
	}

	// It keeps other numbers of tasks when it gets another program.
	u.do("rebalance", "numbers", "--parallel", "even=3")
	until("it has five tasks", func(d view.Description) bool { return len(d.Tasks) == 5 && emitted(d, "even") > 0 })
	user{t, []string{"--", "again"}}.do(append([]string{"submit", program, "--resume"}, u.args...)...)
	before := emitted(described(), "even")
	again := until("it goes on with five tasks", func(d view.Description) bool { return len(d.Tasks) == 5 && emitted(d, "even") > before+100 })
	if err := stop(); err != nil {
		t.Error(err)
	}
	gone(t, &repaired)
	gone(t, &again)
	goleak.VerifyNone(t, ignore, natstest.UploadLeak)
}

// gone checks that the workers' processes are no more.
func gone(t *testing.T, d *view.Description) {
	t.Helper()
	for _, w := range d.Workers {
		if !errors.Is(syscall.Kill(w.PID, 0), syscall.ESRCH) {
			t.Errorf("process %d of worker %s/%d lives", w.PID, w.Supervisor, w.Slot)
		}
	}
}

// running runs a daemon until the returned function is called.
func running(t *testing.T, c *cobra.Command, args ...string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	output, ended := &screen{}, make(chan error, 1)
	c.SetArgs(args)
	c.SetErr(output)
	go func() { ended <- c.ExecuteContext(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", c.Name(), err)
		}
		if t.Failed() {
			t.Logf("%s printed\n%s", c.Name(), output)
		}
	})
	t.Cleanup(stop)
	return stop
}

// With auth init's files, the same programs make a cluster in which each may do what its credentials allow.
func TestSecured(t *testing.T) {
	suite.System(t)
	ignore, dir := goleak.IgnoreCurrent(), openDir(t)
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	keys := filepath.Join(dir, "keys")
	port := natstest.FreePort(t)
	made, _, err := compared(t.Context(), "auth", "init", keys, "--servers", fmt.Sprintf("127.0.0.1:%d", port), "--supervisors", "s1")
	if err != nil || !strings.Contains(made, "supervisor-s1.creds") {
		t.Fatal(made, err)
	}
	if _, _, err := compared(t.Context(), "auth", "init", keys); err == nil || !strings.Contains(err.Error(), "exists") {
		t.Errorf("keys are made again: %v", err)
	}
	conf, err := os.ReadFile(filepath.Join(keys, "server-1.conf"))
	if err == nil {
		err = os.WriteFile(filepath.Join(keys, "server-1.conf"), append(conf, "\nlog_file: \""+dir+"/nats.log\"\n"...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, stopServer := begin(t, "NATS server server-1", "server", "--config", filepath.Join(keys, "server-1.conf"))
	with := func(creds string) []string {
		return []string{"--server", fmt.Sprintf("tls://127.0.0.1:%d", port), "--ca", filepath.Join(keys, "ca.pem"), "--creds", filepath.Join(keys, creds)}
	}
	trust := []string{"--trust", filepath.Join(keys, "trust")}
	health := fmt.Sprintf("127.0.0.1:%d", natstest.FreePort(t))
	stopNimbus := running(t, daemon.NimbusCommand(), append(append(with("nimbus.creds"), trust...), "--issuer", filepath.Join(keys, "issuer.json"), "--http", health)...)
	stopSupervisor := running(t, daemon.SupervisorCommand(), append(append(with("supervisor-s1.creds"), trust...),
		"--name", "s1", "--dir", filepath.Join(dir, "s1"), "--slots", "2", "--stop-workers", "--secrets-key", filepath.Join(keys, "secrets.seed"))...)

	view, operate, admin := user{t, with("view.creds")}, user{t, with("operate.creds")}, user{t, with("admin.creds")}
	for deadline := time.Now().Add(20 * time.Second); !strings.Contains(view.do("list"), "s1 "); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the supervisor does not join")
		}
	}
	operate.do("submit", program, "--workers", "2")
	running := view.described(4)
	if got := operate.do("tap", "numbers", "even>last", "--count", "2"); strings.Count(got, `"fields":{"even":`) != 2 {
		t.Error(got)
	}
	view.do("logs", "numbers", "--tail", "3")
	profiles(t, operate, dir, health)
	if out := operate.do("state", "numbers", "all"); !strings.Contains(out, `{"next":`) {
		t.Errorf("the position of the source:\n%s", out)
	}
	operate.do("restart", "numbers", "even.0")
	view.do("explain", "numbers")
	view.do("time", "numbers")
	guarded(t, "http://"+health, append([]string{"ui"}, with("view.creds")...))
	for _, c := range []struct {
		who  user
		args string
	}{
		{view, "kill numbers"}, {view, "restart numbers even.0"}, {view, "submit " + program + " --name other"}, {view, "tap numbers even>last --for 2s"}, {view, "profile numbers even.0"},
		{view, "state numbers all"}, {view, "drain-host s1"}, {operate, "remove-host s1"}, {user{t, with("nimbus.creds")[:4]}, "list"},
	} {
		if out, err := c.who.try(strings.Fields(c.args)...); exitStatus(err) != exitDenied {
			t.Errorf("%s with %s: status %d, %v\n%s", c.args, c.who.args, exitStatus(err), err, out)
		}
	}
	if _, err := admin.try("remove-host", "s1"); exitStatus(err) != exitConflict {
		t.Errorf("removing a supervisor that lives: status %d, %v", exitStatus(err), err)
	}
	operate.do("kill", "numbers", "--wait", "0s")

	keepsTupleFrom(view, operate, program, "http://"+health)

	secret, file := rand.Text(), filepath.Join(dir, "password")
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	given := user{t, []string{"--", "secret"}}
	if _, err := given.try(append([]string{"submit", program, "--name", "guarded"}, operate.args...)...); err == nil || !strings.Contains(err.Error(), "--secret-file password=PATH") {
		t.Errorf("submitted without its secret: %v", err)
	}
	given.do(append([]string{"submit", program, "--name", "guarded", "--secret-file", "password=" + file, "--secrets-key", filepath.Join(keys, "secrets.pub")}, operate.args...)...)
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		shown := view.do("describe", "guarded", "--json")
		if strings.Contains(shown, secret) || !strings.Contains(shown, `"secrets":["password"]`) && !strings.Contains(shown, `"password"`) {
			t.Fatalf("describe shows the secret, or not its name:\n%s", shown)
		}
		if strings.Contains(view.do("describe", "guarded"), "of-26-bytes.0") && strings.Count(shown, `"state":"running"`)+strings.Count(shown, `"state": "running"`) > 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("a topology with a secret does not run:\n%s", shown)
		}
	}
	operate.do("kill", "guarded", "--wait", "0s")
	stopSupervisor()
	stopNimbus()
	if err := stopServer(); err != nil {
		t.Error(err)
	}
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || path == file {
			return err
		}
		text, err := os.ReadFile(path)
		if strings.Contains(string(text), secret) {
			t.Errorf("%s holds the secret", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	gone(t, &running)
	goleak.VerifyNone(t, ignore, natstest.UploadLeak)
	seeds(t, filepath.Join(dir, "nats.log"))
}

// profiles checks that a user of role operate gets profiles of a worker, and everybody on this host those of nimbus.
func profiles(t *testing.T, operate user, dir, nimbus string) {
	t.Helper()
	for i, args := range []string{"numbers last.0 --duration 300ms", "numbers last.0 --kind goroutine", "--kind heap --http " + nimbus} {
		file := filepath.Join(dir, fmt.Sprintf("profile-%d", i))
		args := append(append([]string{"profile"}, strings.Fields(args)...), "--output", file)
		if out := operate.do(args...); !strings.Contains(out, "go tool pprof -top "+file) {
			t.Errorf("%v prints\n%s", args, out)
		}
		packed, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		text, err := gzip.NewReader(packed)
		var plain []byte
		if err == nil {
			plain, err = io.ReadAll(text)
		}
		if _ = packed.Close(); err != nil || i == 1 && !bytes.Contains(plain, []byte("last.0")) {
			t.Errorf("%v: %v, %d bytes", args, err, len(plain))
		}
	}
	http.DefaultClient.CloseIdleConnections()
}

// guarded checks that nimbus shows a cluster with credentials to nobody, and "askback ui" to a user who has some and may only view.
func guarded(t *testing.T, nimbus string, ui []string) {
	t.Helper()
	out, stop := begin(t, "is shown on", ui...)
	_, page, _ := strings.Cut(strings.TrimSpace(out.String()), "is shown on ")
	answer := func(r *http.Response, err error) (int, string) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = r.Body.Close() }()
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return r.StatusCode, string(body)
	}
	for address, want := range map[string]string{nimbus: "Run \"askback ui\" with yours", page: ">numbers</a>"} {
		if status, body := answer(http.Get(address)); !strings.Contains(body, want) {
			t.Errorf("%s answers with status %d\n%s", address, status, body)
		}
	}
	status, body := answer(http.PostForm(page+"do/kill/numbers", url.Values{"wait": {"0"}}))
	if status != http.StatusForbidden || !strings.Contains(body, "kill needs the role operate") {
		t.Errorf("a viewer kills: status %d\n%s", status, body)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	http.DefaultClient.CloseIdleConnections()
}

// seeds checks that a log holds no seed of a key.
func seeds(t *testing.T, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil || regexp.MustCompile(`S[UA]A[A-Z2-7]{55}`).Match(text) { // longer than a public key, which may hold SUA
		t.Errorf("the server's log: %v", err)
	}
}
