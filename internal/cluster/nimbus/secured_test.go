package nimbus_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/natstest"
)

// secured starts a server as "askback auth init" configures it, with a nimbus and a supervisor host-1.
func secured(t *testing.T) *site {
	t.Parallel()
	s := &site{T: t, dir: t.TempDir(), p: natscluster.DefaultPrefix}
	keys := filepath.Join(s.dir, "keys")
	made, err := auth.Init(keys, auth.Options{
		Servers: []auth.Server{{Hosts: []string{"127.0.0.1"}, Port: natstest.FreePort(t), RoutePort: natstest.FreePort(t)}}, Supervisors: []string{"host-1"}, StoreDir: t.TempDir(),
	})
	if err != nil {
		t.Fatal(err)
	}
	s.urls, s.keys = made.Servers, keys
	for _, f := range made.Files {
		if strings.HasSuffix(f.Path, ".conf") {
			natstest.Ready(t, natstest.Configured(t, filepath.Join(keys, f.Path)))
		}
	}
	issuer, err := auth.ReadIssuer(filepath.Join(keys, "issuer.json"), s.p)
	if err != nil {
		t.Fatal(err)
	}
	accounts, _, err := auth.ReadTrust(filepath.Join(keys, "trust"))
	if err != nil {
		t.Fatal(err)
	}
	s.nimbus("n-1", func(c *nimbus.Config) {
		unhurried(c)
		c.Connection = s.as("nimbus")
		c.Issuer, c.Trust = issuer, artefact.Trust{Accounts: accounts}
	})
	return s
}

// as returns how a user connects.
func (s *site) as(who string) natscluster.Connection {
	return natscluster.Connection{Servers: s.urls, CA: filepath.Join(s.keys, "ca.pem"), Creds: filepath.Join(s.keys, who+".creds")}
}

// client connects as a user.
func (s *site) client(c natscluster.Connection) (*nats.Conn, *natscluster.User) {
	s.Helper()
	u, err := c.User()
	if err != nil {
		s.Fatal(err)
	}
	nc := s.admit(c, "test", u)
	s.Cleanup(nc.Close)
	return nc, u
}

// With permissions: a user of role operate submits, the signed program runs, and a worker gets the rights that its
// tasks need.
func TestSecured(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("operate"))
	s.untilLeads("n-1")
	path := filepath.Join(s.dir, "program")
	if err := os.WriteFile(path, []byte("a program"), 0o700); err != nil {
		t.Fatal(err)
	}
	var err error
	if s.program, err = artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, s.request("words", "n")); code(err) != cluster.CodeBadRequest || !strings.Contains(err.Error(), "not signed") {
		t.Errorf("unsigned: %v", err)
	}
	if err := artefact.Sign(s.user, artefact.Statement{Name: "words", Nonce: "n-words"}, &s.program); err != nil {
		t.Fatal(err)
	}
	if _, err := ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, s.request("other", "n-words")); code(err) != cluster.CodeBadRequest {
		t.Errorf("signed as another: %v", err)
	}
	s.hostAs("host-1", s.as("supervisor-host-1"))
	s.untilHosts(1)
	r := s.submit("words")
	if r.By != "operate" || places(&r) != "host-1/0 host-1/1" {
		t.Errorf("by %q in %q", r.By, places(&r))
	}

	pair, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	key, _ := pair.PublicKey()
	seed, _ := pair.Seed()
	slot := r.WorkerSlot(&r.Placement[0])
	supervisor, _ := s.client(s.as("supervisor-host-1"))
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	login, err := natscluster.Request[cluster.LoginReply](ctx, supervisor, s.p.HostAPI("host-1", cluster.VerbLogin), cluster.LoginRequest{Slot: slot, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	worker, _ := s.client(natscluster.Connection{Servers: s.urls, CA: filepath.Join(s.keys, "ca.pem"), Login: cluster.Login{JWT: login.JWT, Seed: string(seed)}})
	if again, err := natscluster.Request[cluster.LoginReply](ctx, worker, s.p.WorkerAPI(slot, cluster.VerbRenew), cluster.LoginRequest{Slot: slot, Key: key}); err != nil || again.JWT == "" {
		t.Errorf("renew: %v", err)
	}
	say(worker, s.p.WorkerHeartbeat(slot), cluster.Heartbeat{Slot: slot, PID: 4711, Runtime: cluster.Runtime})
	s.until("its heartbeat arrives", func() bool {
		d, err := s.describe("words")
		return err == nil && d.Workers[0].Heartbeat != nil && d.Workers[0].Heartbeat.PID == 4711
	})
}

// A user's signature holds for that user's request and those arguments, and what a user has done is recorded with the name.
func TestWhoAsks(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("operate"))
	s.untilLeads("n-1")
	for _, name := range []string{"alice", "eve"} {
		if _, err := auth.AddUser(s.keys, s.p, name, cluster.Operate, 0); err != nil {
			t.Fatal(err)
		}
	}
	alices, alice := s.client(s.as("user-alice"))
	eves, eve := s.client(s.as("user-eve"))
	path := filepath.Join(s.dir, "program")
	if err := os.WriteFile(path, []byte("a program"), 0o700); err != nil {
		t.Fatal(err)
	}
	var err error
	if s.program, err = artefact.Put(t.Context(), alices, &natscluster.User{}, s.p, path, nil); err != nil {
		t.Fatal(err)
	}
	s.hostAs("host-1", s.as("supervisor-host-1"))
	s.untilHosts(1)
	q := s.request("words", "n-words")
	q.Args = []string{"-rate", "10"}
	if err := artefact.Sign(alice, artefact.Statement{Name: "words", Args: q.Args, Nonce: q.Nonce}, &q.Artefact); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	submit := func(nc *nats.Conn, u *natscluster.User, q cluster.SubmitRequest) (cluster.Record, error) {
		return askAs[cluster.Record](ctx, s, nc, u, cluster.Operate, cluster.VerbSubmit, q)
	}
	if _, err := submit(eves, eve, q); code(err) != cluster.CodeConflict || !strings.Contains(err.Error(), "eve submits words with the signature of") {
		t.Errorf("another's signature: %v", err)
	}
	other := q
	other.Args = []string{"-rate", "11"}
	if _, err := submit(alices, alice, other); code(err) != cluster.CodeBadRequest || !strings.Contains(err.Error(), "with these arguments") {
		t.Errorf("other arguments: %v", err)
	}
	if r, err := submit(alices, alice, q); err != nil || r.By != "alice" {
		t.Fatalf("submitted by %q, %v", r.By, err)
	}
	if _, err := askAs[cluster.Record](ctx, s, eves, eve, cluster.Operate, cluster.VerbDeactivate, cluster.NameRequest{Name: "words"}); err != nil {
		t.Fatal(err)
	}
	d, err := s.describe("words")
	if err != nil || d.Record.Last == nil || d.Record.Last.By != "eve" || d.Record.Last.Verb != cluster.VerbDeactivate || d.Record.By != "alice" {
		t.Errorf("last request: %+v, %v", d.Record.Last, err)
	}
	if r, err := askAs[cluster.Record](ctx, s, alices, alice, cluster.Operate, cluster.VerbTaskLog, cluster.TaskLogRequest{Name: "words", Size: 32 << 20}); err != nil || r.Last.By != "alice" {
		t.Errorf("last request: %+v, %v", r.Last, err)
	}
	if _, err := askAs[cluster.Record](ctx, s, eves, eve, cluster.Operate, cluster.VerbKill, cluster.KillRequest{Name: "words"}); err != nil {
		t.Fatal(err)
	}
	s.until("the events name both", func() bool {
		e, err := ask[cluster.ExplainReply](s, cluster.View, cluster.VerbExplain, cluster.ExplainRequest{Name: string(d.Record.Instance)})
		texts := ""
		for _, event := range e.Events {
			texts += event.By + ": " + event.Text + "\n"
		}
		return err == nil && strings.Contains(texts, "by alice") && strings.Contains(texts, "eve: inactive, by eve") && strings.Contains(texts, "eve: killed, by eve")
	})
}

// A worker that floods wrong renewals pushes out no events of others, and others are answered meanwhile.
func TestWrongRenewals(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.nimbus("n-1", nil)
		s.host("a")
		s.untilHosts(1)
		slot := cluster.WorkerSlot{Instance: "words-abcdefgh", Supervisor: "a", Number: 1}
		wrong, _ := json.Marshal(cluster.LoginRequest{Slot: cluster.WorkerSlot{Instance: "other-abcdefgh", Supervisor: "a"}})
		for range 5000 {
			if err := s.nc.PublishRequest(s.p.WorkerAPI(slot, cluster.VerbRenew), s.nc.NewInbox(), wrong); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := s.list(); err != nil {
			t.Error(err)
		}
		denied := 0
		s.until("the denial is published", func() bool {
			e, err := ask[cluster.ExplainReply](s, cluster.View, cluster.VerbExplain, cluster.ExplainRequest{})
			denied = 0
			for _, event := range e.Events {
				if event.Kind == cluster.Denied {
					denied++
				}
			}
			return err == nil && denied > 0
		})
		time.Sleep(500 * time.Millisecond)
		if e, err := ask[cluster.ExplainReply](s, cluster.View, cluster.VerbExplain, cluster.ExplainRequest{}); err != nil || len(e.Events) > 30 {
			t.Errorf("%d events, %v", len(e.Events), err)
		}
	})
}

// Nimbus may write the bucket, and users of role view may not: not by naming the bucket as reply subject, either.
func TestAnswersOnlyInboxes(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("view"))
	s.untilLeads("n-1")
	for _, to := range []string{"$KV.askback-cluster.topology.words", "$KV.askback-cluster.epoch", "askback.event.cluster"} {
		question, _ := json.Marshal(struct{}{})
		if err := s.nc.PublishRequest(s.p.UserAPI(cluster.View, cluster.VerbList, s.user.Key()), to, question); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 { // all have sent one before this one
		s.untilLeads("n-1")
	}
	if l := s.untilLeads("n-1"); len(l.Topologies) != 0 || l.Epoch != 1 {
		t.Errorf("%+v", l)
	}
	nc, _ := s.client(s.as("nimbus"))
	records, err := natscluster.OpenReader(nc, s.p).Records(t.Context())
	if err != nil || len(records) != 0 {
		t.Errorf("%+v, %v", records, err)
	}
}
