package natscluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A request that a nimbus has refused for now, and that none answers any more, fails with the reason of the refusal.
func TestRefusedThenSilent(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		nc := serveOne(t)
		sub, err := nc.Subscribe("api", func(m *nats.Msg) {
			refusal := nats.NewMsg(m.Reply)
			refusal.Header.Set(micro.ErrorCodeHeader, string(cluster.CodeUnavailable))
			refusal.Header.Set(micro.ErrorHeader, "the disk is full")
			_ = m.RespondMsg(refusal)
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := sub.AutoUnsubscribe(1); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = Request[struct{}](ctx, nc, "api", nil)
		if refused := (*cluster.RequestError)(nil); !errors.As(err, &refused) || refused.Text != "the disk is full" {
			t.Errorf("%v, want the refusal", err)
		}
	})
}
