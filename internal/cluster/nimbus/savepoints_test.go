package nimbus_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// Nimbus stores an upload although it may not publish to the subjects of savepoints, and readers find it there.
func TestSecuredUpload(t *testing.T) {
	s := secured(t)
	s.nc, s.user = s.client(s.as("operate"))
	s.untilLeads("n-1")
	q := cluster.WriteSavepointRequest{StoreName: cluster.StoreName{Name: "words", ID: "one"}, Size: 1 << 10}
	m := &savepoint.Manifest{Steps: []savepoint.Step{{Name: "count"}}}
	w := savepoint.NewWriter(m, savepoint.Options{Task: "count.0", Tasks: 1, Put: func(b []byte) { q.Blocks = append(q.Blocks, b) }})
	w.Add(&savepoint.Entry{Step: "count", Table: "counts", Value: []byte("seven")})
	w.End(m)
	must.Get(ask[cluster.WriteSavepointReply](s, cluster.Operate, cluster.VerbWriteSavepoint, q))

	nc, _ := s.client(s.as("nimbus"))
	var got []string
	r := savepoint.Reader{Steps: []string{"count"}, OnEntry: func(e *savepoint.Entry) error { got = append(got, string(e.Value)); return nil }}
	store := must.Get(natsstore.Open(nc, natsstore.Name{Topology: q.Name, ID: q.ID}))
	if err := r.Read(t.Context(), store.Written()); err != nil || !slices.Equal(got, []string{"seven"}) {
		t.Errorf("%q, %v", got, err)
	}
	if all, err := natsstore.List(t.Context(), nc, natsstore.Name{}); err != nil || len(all) != 1 {
		t.Errorf("stores: %v, %v", all, err)
	}
}

// A state that is too large for the servers fills its own stream, and takes no room from the bucket and the logs.
func TestSavepointLeavesRoom(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, filledStore)
		s.nimbus("n-1", unhurried)
		s.host("a")
		s.untilHosts(1)
		q := s.request("words", "n-words")
		q.Spec.Strategy, q.Spec.Operators[0].Log = "backtrack", true
		r := must.Get(ask[cluster.Record](s, cluster.Operate, cluster.VerbSubmit, q))
		must.Get(ask[cluster.Record](s, cluster.Operate, cluster.VerbSavepoint, cluster.SavepointRequest{Name: "words", Nonce: "n"}))
		var all []natsstore.Info
		s.until("it has a store", func() bool {
			all = must.Get(natsstore.List(t.Context(), s.nc, natsstore.Name{Prefix: string(s.p)}))
			return len(all) > 0
		})
		store, block := must.Get(natsstore.Open(s.nc, all[0].Name)), make([]byte, 256<<10)
		var err error
		for err == nil {
			err = store.Put(t.Context(), block)
		}
		if !strings.Contains(err.Error(), "askback task-log") {
			t.Error(err)
		}
		must.Get(s.jetStream().Publish(t.Context(), string(s.p)+"."+string(r.Instance)+".log.count.0", block))
	})
}
