package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestWebhook runs a webhook without Conn on a cluster with credentials. Its output is that of a
// sequential program over the acknowledged requests.
func TestWebhook(t *testing.T) {
	suite.System(t)
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		suite.Lacks(t, "there is no curl on this machine: install Debian's package curl")
	}
	f := prepare(t)
	f.nimbusArgs = []string{"--login-for", "10s"} // the journal's JWT ends several times
	p := &patient{fixture: *f.start(""), name: "hooks", home: f.shared("hooks")}
	p.send = p.deliver
	defer func() {
		if t.Failed() {
			for _, command := range []string{"describe", "explain", "logs"} {
				out, _ := p.askback("operate", command, p.name)
				t.Logf("%s", out)
			}
		}
	}()
	step := func() { p.put(20, 1); p.wrote() }
	p.do("", p.with("webhook", "submit", "--name", p.name, "--workers", "2")...)
	step()
	if c := p.journal(); c.Replicas != 3 || c.MaxBytes < 16<<20 {
		t.Errorf("the journal has %d replicas and %d bytes", c.Replicas, c.MaxBytes)
	}
	p.answers("200", "--head", "--request-target", "/healthz")

	for range 3 {
		p.answers("401", "-H", "Authorization: Bearer wrong", "-d", "1")
	}
	p.suffers("the bearer token is missing or wrong")
	if s := p.list().Topologies[0]; s.HealthyTasks != s.Tasks-1 {
		t.Errorf("%d of %d tasks are healthy", s.HealthyTasks, s.Tasks)
	}
	p.do("", p.upgrade("webhook,check")...) // the warning is no obstacle to its remedy
	step()

	large := fmt.Sprintf(`{"N":0,"Padding":"%s"}`, strings.Repeat("x", 3<<20)) // check filters it out
	p.deliver([]byte(large))
	p.do("", "restart", p.name, "in.0")
	p.put(20, 1)
	for _, w := range p.describe(p.name).Workers {
		must.Do(t, syscall.Kill(w.PID, syscall.SIGKILL))
	}
	step()
	if nightly.Long() { // elections take their time
		leader := p.streamLeader(journalOfHooks)
		p.nats[leader].Kill()
		step()
		p.startNATS(leader)
		p.awaitNATS(leader)
	}

	// What is acknowledged after the savepoint outlasts the kill, and another name.
	file := filepath.Join(p.home, "savepoint")
	p.do("", "savepoint", p.name, file, "--stop")
	p.put(20, 1)
	p.end(p.name)
	p.eventually(20*time.Second, "the journal has given back its room", func() bool { return p.journal().MaxBytes < 8<<20 })
	p.name = "renamed"
	p.do("", p.with("webhook,check", "submit", "--name", p.name, "--from", file)...)
	step()
	if c := p.journal(); c.MaxBytes < 16<<20 {
		t.Errorf("the journal has %d bytes", c.MaxBytes)
	}

	twin := *p // it would purge what the other has yet to read
	twin.name, twin.home = "twin", p.shared("twin")
	out, err := twin.try(twin.with("webhook,check", "submit", "--name", twin.name, "--from", file, "--write-again", "out"))
	if why := "topology renamed has the journals of the job"; !strings.Contains(fmt.Sprint(out, err), why) {
		twin.suffers(why)
	}
	step()
}

const journalOfHooks = "askback-hooks~journal-in"

func (p *patient) journal() jetstream.StreamConfig {
	s := p.connect("nimbus")
	defer s.Close()
	var info jetstream.StreamInfo
	p.await("the journal is described", func() bool {
		answer, err := s.Request("$JS.API.STREAM.INFO."+journalOfHooks, nil, 5*time.Second)
		return err == nil && json.Unmarshal(answer.Data, &info) == nil && info.Config.Name != ""
	})
	return info.Config
}

// answers tries the hosts in turn, as a load balancer does, until one answers with a status.
func (p *patient) answers(status string, args ...string) {
	p.t.Helper()
	argv := slices.Concat([]string{"curl", "-s", "--noproxy", "*", "-m", "20", "-w", "status %{http_code}"}, args, []string{"http://127.0.0.1:9090/"})
	p.eventually(30*time.Second, "the webhook answers "+status, func() bool {
		for _, h := range p.hosts {
			if out, _ := h.Run(context.Background(), argv...); strings.HasSuffix(string(out), "status "+status) {
				return true
			}
		}
		return false
	})
}

// deliver posts lines of numbers, or one object, until the request is acknowledged.
func (p *patient) deliver(text []byte) {
	p.t.Helper()
	if text[0] != '{' {
		text = []byte(`{"N":` + strings.Join(strings.Fields(string(text)), "}\n"+`{"N":`) + "}")
	}
	file := filepath.Join(p.home, "body")
	must.Do(p.t, os.WriteFile(file, text, 0o644))
	p.answers("200", "-H", "Authorization: Bearer the-token-of-a-test", "-H", "Idempotency-Key: k", "--data-binary", "@"+file)
}
