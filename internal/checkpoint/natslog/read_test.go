package natslog_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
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
