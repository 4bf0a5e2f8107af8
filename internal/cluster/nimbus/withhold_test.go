package nimbus_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// Only a role that may read state sees the contents of a failing tuple, in any answer.
func TestFailingTupleNeedsRole(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("operate"))
	s.untilLeads("n-1")
	path := filepath.Join(s.dir, "program")
	must.Do(t, os.WriteFile(path, []byte("a program"), 0o700))
	s.program = must.Get(artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil))
	must.Do(t, artefact.Sign(s.user, artefact.Statement{Name: "words", Nonce: "n-words"}, &s.program))
	s.hostAs("host-1", s.as("supervisor-host-1"))
	s.untilHosts(1)
	r := s.submit("words")
	pair, slot, task := must.Get(nkeys.CreateUser()), r.WorkerSlot(&r.Placement[0]), r.Placement[0].Tasks[0]
	supervisor, _ := s.client(s.as("supervisor-host-1"))
	login := must.Get(natscluster.Request[cluster.LoginReply](t.Context(), supervisor, s.p.HostAPI("host-1", cluster.VerbLogin),
		cluster.LoginRequest{Slot: slot, Key: must.Get(pair.PublicKey())}))
	as := s.as("")
	as.Creds, as.Login = "", cluster.Login{JWT: login.JWT, Seed: string(must.Get(pair.Seed()))}
	worker, _ := s.client(as)

	const secret = "4111 1111"
	id := msgid.ID{Channel: msgid.Channel{Source: lines0, Target: task, Stream: "cards"}, Seq: 42}
	err := &bolt.TupleError{Alias: task, ID: id, Skip: secret, Tuple: `{card: "` + secret + `"}`, Err: errors.New("parse " + secret)}
	failed := status.Task{Alias: task, State: status.Failed, Error: status.OneLine(err), Failure: status.FailureOf(task, err)}
	answer := func(verb string) string {
		return string(must.Get(ask[json.RawMessage](s, cluster.View, verb, cluster.NameRequest{Name: "words"})))
	}
	s.until("it has failed", func() bool {
		say(worker, s.p.WorkerHeartbeat(slot), cluster.Heartbeat{
			Slot: slot, PID: 1, Runtime: cluster.Runtime, Revision: 1 << 40, Tasks: []status.Task{failed},
		})
		return strings.Contains(answer(cluster.VerbExplain), "could not process")
	})
	for role, sees := range map[string]bool{"view": false, "operate": true, "admin": true} {
		s.nc, s.user = s.client(s.as(role))
		for _, verb := range []string{cluster.VerbList, cluster.VerbDescribe, cluster.VerbExplain} {
			if got := answer(verb); strings.Contains(got, secret) != sees || !strings.Contains(got, "#42 ") {
				t.Errorf("%s for the role %s: %s", verb, role, got)
			}
		}
	}
}
