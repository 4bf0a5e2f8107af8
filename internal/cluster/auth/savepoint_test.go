package auth_test

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
)

// The workers of one instance write a savepoint, and those of the next read it from another account. Nobody else but nimbus may.
func TestWorkersHandOver(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	nimbus, name := y.as(t, "nimbus"), natsstore.Name{Topology: "words", ID: "one"}
	logOf(t, nimbus, words)
	must.Get(natsstore.Create(t.Context(), nimbus.Conn, name, natsstore.Options{}))

	old := y.connect(t, y.worker(t, first, time.Hour, "count.0"))
	out, m := must.Get(natsstore.Open(old.Conn, name)), &savepoint.Manifest{Steps: []savepoint.Step{{Name: "count"}}}
	w := savepoint.NewWriter(m, savepoint.Options{Task: "count.0", Tasks: 1, Put: func(b []byte) { must.Do(t, out.Put(t.Context(), b)) }})
	w.Add(&savepoint.Entry{Step: "count", Table: "counts", Value: make([]byte, 1<<20)})
	w.End(m)

	pair := must.Get(nkeys.CreateUser())
	key, slot := must.Get(pair.PublicKey()), cluster.WorkerSlot{Instance: "words-ijklmnop", Supervisor: "host-1"}
	token := must.Get(y.issuer(t).IssueWorker(key, slot, aliases(t, "count.0"), "", time.Hour, name.ID))
	next := y.connect(t, must.Get(natscluster.NewUser(cluster.Login{JWT: token, Seed: string(must.Get(pair.Seed()))})))
	got := 0
	r := savepoint.Reader{Steps: []string{"count"}, OnEntry: func(e *savepoint.Entry) error { got += len(e.Value); return nil }}
	if err := r.Read(t.Context(), must.Get(natsstore.Open(next.Conn, name))); err != nil || got != 1<<20 {
		t.Errorf("%d bytes: %v", got, err)
	}
	table(t, next, []may{
		{publish, "$JS.API.STREAM.PURGE." + name.Stream(), false},
		{publish, "$JS.API.STREAM.DELETE." + name.Stream(), false},
	})
	stranger := y.connect(t, y.worker(t, cluster.WorkerSlot{Instance: other, Supervisor: "host-1"}, time.Hour, "count.0"))
	for _, c := range []*client{stranger, y.as(t, "admin")} {
		table(t, c, []may{
			{publish, "askback.words~.log.one.count", false},
			{publish, "$JS.API.DIRECT.GET." + name.Stream(), false},
			{publish, "$JS.API.STREAM.MSG.GET." + name.Stream(), false},
			{listen, name.Subjects(), false},
		})
	}
	if _, err := y.issuer(t).IssueWorker(key, slot, nil, "", time.Hour, "*"); !errors.Is(err, auth.ErrIssue) {
		t.Errorf("savepoint *: %v", err)
	}
}
