package nimbus_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A nimbus that cannot lead gives its reason at any moment, also while it tries again, and until the lease is written.
func TestReasonBetweenAttempts(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := natstest.Serve(t, &server.Options{DontListen: true})
		natstest.Ready(t, s)
		conn := natscluster.Connection{InProcess: s}
		nc := must.Get(conn.Connect("test", &natscluster.User{}))
		defer nc.Close()
		must.Get(nc.Subscribe("$JS.API.>", func(*nats.Msg) {})) // as streams without a leader
		n := must.Get(nimbus.New(nimbus.Config{Connection: conn, Name: "n", Log: zap.NewNop()}))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		defer func() { cancel(); <-done }()
		refused := func() bool {
			m, err := nc.Request(conn.Subjects().API(cluster.View, cluster.VerbList), []byte("{}"), time.Second)
			return err == nil && strings.Contains(natscluster.ReplyError(m).Error(), "stores are full")
		}
		time.Sleep(10 * time.Second)
		for i := range 30 {
			if time.Sleep(700 * time.Millisecond); !refused() {
				t.Fatalf("request %d gets no reason", i)
			}
		}
		if err := nc.Publish(conn.Subjects().LeaseChanged(), nil); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(time.Millisecond); refused() {
			t.Error("it refuses requests, though another nimbus has written the lease")
		}
	})
}
