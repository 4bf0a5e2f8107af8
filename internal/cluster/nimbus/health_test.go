package nimbus_test

import (
	"context"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/natstest"
)

// On a full store neither the leader nor another nimbus is ready, and both are when there is room again.
func TestHealthOfFullStore(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSiteOf(t, filledStore)
		start := func(name string) *nimbus.Nimbus {
			n, err := nimbus.New(nimbus.Config{Connection: s.connection(), Name: name, Log: zap.NewNop()})
			if err != nil {
				t.Fatal(err)
			}
			if h := n.Health(t.Context()); h.Reason == "" {
				t.Errorf("%s is ready before it runs", name)
			}
			ctx, cancel := context.WithCancel(context.Background())
			ended := make(chan error, 1)
			go func() { ended <- n.Run(ctx) }()
			t.Cleanup(func() {
				cancel()
				if err := <-ended; err != nil {
					t.Error(err)
				}
			})
			s.until(name+" is ready", func() bool { h := n.Health(t.Context()); return h.Reason == "" && h.Leader == "n-1" })
			return n
		}
		leader, other := start("n-1"), start("n-2")
		foreign := s.foreign(1)
		s.fill("foreign")
		for _, n := range []*nimbus.Nimbus{leader, other} {
			s.until(n.Name()+" reports the full store", func() bool { return strings.Contains(n.Health(t.Context()).Reason, "full") })
		}
		if err := foreign.Purge(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*nimbus.Nimbus{leader, other} {
			s.until(n.Name()+" is ready again", func() bool { return n.Health(t.Context()).Reason == "" })
		}
	})
}
