package worker

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// The next process of a slot needs no nimbus for a journal that the slot has had.
func TestJournalWithoutNimbus(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := natstest.Serve(t, &server.Options{DontListen: true})
		nc := must.Get(nats.Connect("", nats.InProcessServer(s)))
		defer nc.Close()
		launch := &cluster.Launch{Slot: cluster.WorkerSlot{Instance: "hooks-aaaaaaaa", Supervisor: "here"}, StateDir: t.TempDir()}
		lend := func(source string) (stream string, _ error) {
			w := &worker{launch: launch, log: newLogger(&bytes.Buffer{}), nc: nc, subjects: "askback", conn: &natscluster.Connection{InProcess: s}}
			j, err := w.lendJournal(t.Context(), jetstream.StreamConfig{Name: source})
			if err != nil {
				return "", err
			}
			j.Close()
			return j.Stream, nil
		}
		nimbus := must.Get(nc.Subscribe(natscluster.Subjects("askback").WorkerAPI(launch.Slot, cluster.VerbJournal), func(m *nats.Msg) {
			_ = m.Respond([]byte(`{"stream":"made","subjects":"its"}`))
		}))
		if stream, err := lend("in"); stream != "made" {
			t.Fatalf("with nimbus: %q, %v", stream, err)
		}
		must.Do(t, nimbus.Unsubscribe())
		if stream, err := lend("in"); stream != "made" {
			t.Errorf("without nimbus: %q, %v", stream, err)
		}
		if _, err := lend("other"); !errors.Is(err, cluster.ErrNoNimbus) || !strings.Contains(err.Error(), "start one") {
			t.Errorf("a journal that it has not had: %v", err)
		}
	})
}
