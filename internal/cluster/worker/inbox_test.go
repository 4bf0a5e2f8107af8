package worker

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker/core"
	"github.com/askback/askback/msgid"
)

// Of the assignments that wait the newest counts, with the newest login that any of them has brought.
func TestInbox(t *testing.T) {
	const instance = cluster.Instance("words-aaaaaaaa")
	w := &worker{launch: &cluster.Launch{Slot: cluster.WorkerSlot{Instance: instance}}, log: newLogger(&bytes.Buffer{}), wake: make(chan struct{}, 1)}
	for _, a := range []cluster.Assignment{
		{Instance: instance, Revision: 3, JWT: "first"}, {Instance: instance, Revision: 5}, {Instance: instance, Revision: 4, JWT: "old"},
		{Instance: "other-aaaaaaaa", Revision: 9},
	} {
		text, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		w.onAssignment(&nats.Msg{Data: text})
	}
	w.onAssignment(&nats.Msg{Data: []byte("{")})
	if a := w.inbox.Load(); a.Revision != 5 || a.JWT != "first" {
		t.Errorf("revision %d with login %q waits", a.Revision, a.JWT)
	}
	if len(w.wake) != 1 {
		t.Error("the loop is not woken")
	}
}

// A task that starts knows how its last incarnation was lost, if that is what its assignment says.
func TestLoss(t *testing.T) {
	started := time.Now()
	before := &cluster.Loss{Cause: "rebalanced", LastSeen: started.Add(-2 * time.Second), DetectedAt: started.Add(-time.Second)}
	after := &cluster.Loss{Cause: "silent", LastSeen: started.Add(time.Second), DetectedAt: started.Add(2 * time.Second)}
	for _, test := range []struct {
		revision uint64 // that was followed
		lost     *cluster.Loss
		cause    string
		last     time.Time
	}{
		{0, nil, "started again", time.Time{}}, {0, before, "rebalanced", before.LastSeen}, {3, nil, "moved here", time.Time{}},
		{3, before, "moved here", time.Time{}}, {3, after, "silent", after.LastSeen},
	} {
		w := &worker{launch: &cluster.Launch{}, started: started, core: core.New(accepting{}, 0)}
		w.revision.Store(test.revision)
		if _, err := w.core.Assign(&cluster.Assignment{Revision: 4, Lost: test.lost}); err != nil {
			t.Fatal(err)
		}
		l := w.loss(msgid.Alias{})
		if l.Cause.Error() != test.cause || !l.Last.Equal(test.last) || test.lost != nil && !test.last.IsZero() && !l.Noted.Equal(test.lost.DetectedAt) {
			t.Errorf("after revision %d, lost %+v: %+v", test.revision, test.lost, l)
		}
	}
}

// accepting is the surroundings of a core that only takes assignments.
type accepting struct{ core.Env }

func (accepting) Check(*cluster.Assignment) error { return nil }
func (accepting) Apply(*cluster.Assignment)       { /* no task runs */ }
