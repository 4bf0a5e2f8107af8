package natslog_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
)

func TestBatchFollowsTheConnectionsQueue(t *testing.T) {
	nc, err := nats.Connect(serve(t).ClientURL(), nats.SyncQueueLen(2048), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	l := open(t, nc, natslog.Options{Topology: "short"})
	asked, err := nc.SubscribeSync("$JS.API.DIRECT.GET." + l.Stream())
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Read(ctx, alias, 1, checkpoint.End, func(checkpoint.Entry) error { return nil }); err != nil {
		t.Fatal(err)
	}
	m, err := asked.NextMsg(time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(m.Data), `"batch":1024,`) {
		t.Errorf("the log asks for %s, want a batch of 1024", m.Data)
	}
}

// A leaf node closes its link at an answer above max_payload.
func TestRecordsFitIntoAnswers(t *testing.T) {
	const most = 64 << 10
	nc := connect(t, serve(t, func(o *server.Options) { o.MaxPayload = most }))
	l := open(t, nc, natslog.Options{Topology: "narrow"})
	w, _, err := checkpoint.Open(ctx, l, alias, checkpoint.Options{})
	must.Do(t, err)
	for up, done := w.Begin([][]byte{make([]byte, 2*most)}, true), false; !done; {
		done = must.Get(up.Step(ctx))
	}
	for seq := range uint64(w.Last()) {
		question := fmt.Appendf(nil, `{"seq":%d}`, seq+1)
		answer := must.Get(nc.Request("$JS.API.STREAM.MSG.GET."+l.Stream(), question, time.Minute))
		if len(answer.Data) > most {
			t.Errorf("record %d comes in %d bytes", seq+1, len(answer.Data))
		}
	}
}
