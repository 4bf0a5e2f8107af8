package auth_test

import (
	"errors"
	"maps"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/must"
)

// People and supervisors have an account of their own, so JetStream's answers to them reach no stream.
func TestUsersCannotRedirectAnswers(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	setup(t, y.as(t, "nimbus"), 1)
	checkNoRedirect(t, y)
}

// Nimbus does not see the reply subject that a user has named, so the server alone keeps its answer from coming back
// as a request of a higher role.
func TestAnswerOfNimbusIsNoRequest(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	nimbus, view := y.as(t, "nimbus"), y.as(t, "view")
	requests := must.Get(nimbus.SubscribeSync(string(p) + ".api.>"))
	must.Do(t, nimbus.FlushTimeout(timeout))
	list := p.UserAPI(cluster.View, cluster.VerbList, view.user.Key())
	for _, reply := range []string{p.UserAPI(cluster.Operate, cluster.VerbKill, view.user.Key()), view.NewInbox()} {
		must.Do(t, view.PublishRequest(list, reply, nil))
		m := must.Get(requests.NextMsg(timeout))
		if m.Subject != list {
			t.Fatalf("nimbus is asked on %s", m.Subject)
		}
		must.Do(t, m.Respond([]byte("{}")))
		must.Do(t, nimbus.FlushTimeout(timeout))
	}
}

func checkNoRedirect(t *testing.T, y *yard) {
	nimbus := y.as(t, "nimbus")
	logOf(t, nimbus, words)
	js := must.Get(jetstream.New(nimbus.Conn))
	artefacts, chunk := "OBJ_"+p.Artefacts(), "$O."+p.Artefacts()+".C.mine"
	must.Get(y.as(t, "operate").Request(chunk, []byte("forged"), timeout))
	targets := map[string]string{
		"KV_" + p.Bucket(): "$KV." + p.Bucket() + ".topology.words",
		p.Events():         p.Event(string(other)),
		artefacts:          "$O." + p.Artefacts() + ".M.x",
		natslog.StreamName(string(p), string(words)): "askback." + string(words) + ".log.a.0",
	}
	reads := []nats.Msg{
		{Subject: "$JS.API.DIRECT.GET." + artefacts + "." + chunk},
		{Subject: "$JS.API.STREAM.MSG.GET." + artefacts, Data: []byte(`{"last_by_subj":"` + chunk + `"}`)},
		{Subject: "$JS.API.STREAM.INFO." + artefacts},
	}
	for who, write := range map[string]string{
		"operate": chunk, "admin": chunk, "supervisor-host-1": p.Event("cluster"),
	} {
		c := y.as(t, who)
		for _, question := range append(reads, nats.Msg{Subject: write, Data: []byte("{}")}) {
			for question.Reply = range maps.Values(targets) {
				must.Do(t, c.PublishMsg(&question))
			}
			must.Get(c.RequestMsg(&question, timeout)) // it is answered after the others
		}
	}
	for stream, subject := range targets {
		m, err := must.Get(js.Stream(t.Context(), stream)).GetLastMsgForSubject(t.Context(), subject)
		if !errors.Is(err, jetstream.ErrMsgNotFound) {
			t.Errorf("%s was written: %v, %v", subject, m, err)
		}
	}
}
