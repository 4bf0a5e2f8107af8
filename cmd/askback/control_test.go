package main

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/msgid"
)

// Each command sends its arguments on the subject of its role, and prints the answer as the contract's JSON.
func TestRequests(t *testing.T) {
	s := newStage(t)
	record := standin.Description().Record
	record.KillAt = time.Now().Add(20 * time.Second)
	record.Placement = []cluster.Placement{{Supervisor: "host-1"}, {Supervisor: "host-2", Slot: 3}}
	record.Level = cluster.Level{Name: "debug"}
	for _, verb := range []string{cluster.VerbKill, cluster.VerbActivate, cluster.VerbDeactivate, cluster.VerbRebalance, cluster.VerbRestart, cluster.VerbLevel, cluster.VerbTaskLog} {
		s.Answer("askback.api.operate."+verb, record)
	}
	s.Answer("askback.api.admin.remove", cluster.Host{Name: "host-3"})
	s.Answer("askback.api.view.describe", standin.Description())

	for _, c := range []struct {
		args  string
		check func() bool
		text  string
	}{
		{"kill words --wait 9s", func() bool {
			return standin.Question[cluster.KillRequest](s.Cluster) == cluster.KillRequest{Name: "words", Wait: 9 * time.Second}
		}, "ends in"},
		{"activate words", func() bool { return standin.Question[cluster.NameRequest](s.Cluster).Name == "words" }, "words is active"},
		{"deactivate words", func() bool { return standin.Question[cluster.NameRequest](s.Cluster).Name == "words" }, "words is active"},
		{"rebalance words --workers 4", func() bool {
			return reflect.DeepEqual(standin.Question[cluster.RebalanceRequest](s.Cluster), cluster.RebalanceRequest{Name: "words", Workers: 4})
		}, "2 workers"},
		{"rebalance words --parallel split=4 --parallel out=1", func() bool {
			q := standin.Question[cluster.RebalanceRequest](s.Cluster)
			return q.Nonce != "" && reflect.DeepEqual(q, cluster.RebalanceRequest{Name: "words", Parallel: map[string]int{"split": 4, "out": 1}, Nonce: q.Nonce})
		}, "tasks"},
		{"restart words count.1", func() bool {
			q := standin.Question[cluster.RestartRequest](s.Cluster)
			return q == cluster.RestartRequest{Name: "words", Task: msgid.Alias{Operator: "count", Index: 1}, Nonce: q.Nonce}
		}, "count.1 restarts"},
		{"task-log words 2GiB", func() bool {
			return standin.Question[cluster.TaskLogRequest](s.Cluster) == cluster.TaskLogRequest{Name: "words", Size: 2 << 30}
		}, "room for 2 GiB"},
		{"log-level words debug --for 2m", func() bool {
			return standin.Question[cluster.LevelRequest](s.Cluster) == cluster.LevelRequest{Name: "words", Level: "debug", For: 2 * time.Minute}
		}, "level debug"},
		{"remove-host host-3", func() bool { return standin.Question[cluster.NameRequest](s.Cluster).Name == "host-3" }, "host-3 is forgotten"},
	} {
		out, progress, err := s.run(t.Context(), strings.Fields(c.args)...)
		if err != nil || !strings.Contains(out, c.text) {
			t.Errorf("%s: %v, %s%s; want %q", c.args, err, out, progress, c.text)
			continue
		}
		if !c.check() {
			t.Errorf("%s does not send its arguments", c.args)
		}
		out, _, err = s.run(t.Context(), append(strings.Fields(c.args), "--json")...)
		if err != nil || !strings.Contains(compactJSON(t, out), `"name":"`) || strings.HasPrefix(c.args, "remove") == strings.Contains(out, `"instance"`) {
			t.Errorf("%s --json: %v, %s", c.args, err, out)
		}
	}
}

// Invalid names and values are refused before a request is sent, with the rule.
func TestBadArguments(t *testing.T) {
	long := strings.Repeat("x", 5<<10)
	for _, name := range []string{"a.>", "../x", "a\nb", long, "", "a b", "*", "\x00"} {
		for _, args := range [][]string{
			{"kill", name}, {"describe", name}, {"time", name}, {"logs", name}, {"tap", name, "a>b"}, {"explain", name}, {"submit", "/bin/true", "--name", name + "/"},
			{"restart", "words", name}, {"remove-host", name}, {"drain-host", name}, {"tap", "words", name + ">b"}, {"tap", "words", "a:" + name + ">b"}, {"logs", "words", "--task", name + "."},
		} {
			_, _, err := compared(t.Context(), append(args, "--server", "nats://127.0.0.1:1")...)
			if exitStatus(err) != exitUsage || len(err.Error()) > 2000 {
				t.Errorf("%.40q: status %d, %.300v", args, exitStatus(err), err)
			}
		}
	}
	for _, c := range []struct{ args, want string }{
		{"kill", "kill NAME"},
		{"kill a b", "kill NAME"},
		{"kill words --wait -1s", "0s or more"},
		{"kill words --wait soon", "soon"},
		{"list --timeout 0s", "--timeout"},
		{"list --nonsense", "--nonsense"},
		{"fly", "unknown command"},
		{"log-level words loud", "debug, info, warn and error"},
		{"log-level words info --for 0s", "10m"},
		{"rebalance words --workers -1", "1 or more"},
		{"rebalance words --parallel split", "such as split=4"},
		{"rebalance words --parallel split=2 --parallel split=3", "once for each step"},
		{"rebalance words --drop-state count", "need --parallel"},
		{"rebalance words --parallel split=0", "want 1 to"},
		{"rebalance words --parallel split=2 --workers 2", "one after the other"},
		{"savepoint words", "savepoint NAME DEST"},
		{"savepoint words d --keep 2", "--every"},
		{"savepoint words d --every 0s", "such as 1h"},
		{"savepoint words d --every 1h --keep -1", "1 or more"},
		{"savepoint words d --every 1h --stop", "one savepoint only"},
		{"savepoint words --check f", "nothing else"},
		{"upgrade words", "upgrade NAME PROGRAM"},
		{"upgrade words x --rename-state a", "OLD=NEW"},
		{"rollback words --rename-state a=a", "leave the flag out"},
		{"submit x --drop-state a", "need --from"},
		{"submit x --resume --from f", "none of the others"},
		{"tap words a-b", "source>target"},
		{"tap words a>b --sample half", "1/100"},
		{"tap words a>b --sample 1/0", "1/100"},
		{"logs words --tail 0", "1 or more"},
		{"explain words --limit 0", "1 or more"},
		{"submit", "submit BINARY"},
		{"submit /bin/true --workers 0", "1 or more"},
		{"submit /bin/true --workers x", `--workers "x": want a whole number`},
		{"settings mars", "nimbus"},
		{"settings a b", "at most 1"},
		{"task-log words", "task-log NAME SIZE"},
		{"task-log words lots", "512MiB"},
		{"task-log words 5", "at least"},
		{"submit x --resume --workers 2", "none of the others"},
		{"submit x --task-log-size 5", "at least"},
		{"bench --strategies nope", "nope"},
		{"bench --workload nope", "nope"},
		{"sim --shape nope", "nope"},
		{"sim --strategy nope", "nope"},
		{"list --server x", "nats://host:port"},
		{"list --server nats://a:b@127.0.0.1:1", "credentials file"},
		{"auth init /nowhere --servers -", "DNS name"},
		{"auth add /nowhere a --role king", "operate"},
		{"auth add /nowhere a --user-validity 1s", "a minute to ten years"},
		{"auth revoke /nowhere", "revoke DIR NAME"},
		{"auth revoke /nowhere ../x", "public key"},
		{"auth revoke /nowhere eve", "no such credentials"},
	} {
		_, _, err := compared(t.Context(), strings.Fields(c.args)...)
		if exitStatus(err) != exitUsage || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: status %d, %v, want something with %q", c.args, exitStatus(err), err, c.want)
		}
	}
}

// Failures differ by exit status, and their messages name the remedy.
func TestFailures(t *testing.T) {
	s := newStage(t)
	for code, want := range map[cluster.ErrCode]int{
		cluster.CodeNotFound: exitNotFound, cluster.CodeConflict: exitConflict, cluster.CodeBadRequest: exitUsage, cluster.CodeInternal: exitError,
	} {
		name := "words" + string(code)
		s.Answer("prefix"+string(code)+".api.view.describe", &cluster.RequestError{Code: code, Text: "nothing about " + name})
		_, _, err := s.run(t.Context(), "describe", name, "--prefix", "prefix"+string(code))
		if exitStatus(err) != want || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: status %d, %v", code, exitStatus(err), err)
		}
	}

	// A machine that stalls may pass the time of the notice and the time limit at once.
	var progress string
	var err error
	for deadline := time.Now().Add(time.Minute); progress == "" && time.Now().Before(deadline); {
		_, progress, err = s.run(t.Context(), "list", "--timeout", "1s")
	}
	if exitStatus(err) != exitUnreachable || !errors.Is(err, cluster.ErrNoNimbus) || !strings.Contains(err.Error(), "--prefix") {
		t.Errorf("without nimbus: status %d, %v", exitStatus(err), err)
	}
	if !strings.Contains(progress, "waiting for an answer of nimbus") {
		t.Errorf("the reason of the wait is not printed: %q", progress)
	}

	_, _, err = compared(t.Context(), "list", "--server", "nats://127.0.0.1:1")
	if exitStatus(err) != exitUnreachable || !strings.Contains(err.Error(), "askback dev") || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Errorf("without server: status %d, %v", exitStatus(err), err)
	}
	_, _, err = compared(t.Context(), "list", "--server", "nats://192.0.2.1:4222")
	if exitStatus(err) != exitDenied || !errors.Is(err, natscluster.ErrInsecure) {
		t.Errorf("outside loopback: status %d, %v", exitStatus(err), err)
	}
	_, _, err = compared(t.Context(), "list", "--server", "nats://me:canary@127.0.0.1:1")
	if err == nil || strings.Contains(err.Error(), "canary") {
		t.Errorf("a secret in an address: %v", err)
	}

	ctx, stop := context.WithCancel(t.Context())
	time.AfterFunc(100*time.Millisecond, stop)
	if _, _, err = s.run(ctx, "list"); exitStatus(err) != exitInterrupted {
		t.Errorf("interrupted: status %d, %v", exitStatus(err), err)
	}
}

// A nimbus that comes while it is waited for answers.
func TestLateNimbus(t *testing.T) {
	s := newStage(t)
	time.AfterFunc(time.Second, func() { s.Answer("askback.api.view.list", cluster.ListReply{Leader: "late", Epoch: 7}) })
	out, progress, err := s.run(t.Context(), "list")
	if err != nil || !strings.Contains(out, "late leads, epoch 7") || !strings.Contains(progress, "waiting") {
		t.Error(out, progress, err)
	}
}
