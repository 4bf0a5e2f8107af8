package natscluster

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The candidate's own server leads the bucket's stream, and is so far from the others that no term lasts. It still
// answers reads at once. The candidate has another server lead.
func TestServerTooSlowForATerm(t *testing.T) {
	suite.System(t)
	if testing.Short() {
		t.Skip("starts three servers")
	}
	t.Parallel()
	servers, link := natstest.ServeSlow(t)
	nc := dialFrom(t, servers, 0)
	stream := "KV_" + prefix.Bucket()
	until := func(what string, done func() bool) {
		t.Helper()
		for ctx := limit(t); !done(); {
			if retry.Sleep(ctx, 100*time.Millisecond) != nil {
				t.Fatalf("waited in vain until %s", what)
			}
		}
	}
	until("the bucket is set up", func() bool { return Setup(limit(t), nc, prefix, 3) == nil })
	until("the slow server leads its stream", func() bool {
		if servers.Leader(stream) == 0 {
			return true
		}
		preference := []byte(`{"placement":{"preferred":"s0"}}`)
		_, _ = nc.Request("$JS.API.STREAM.LEADER.STEPDOWN."+stream, preference, time.Second) // the next try shows it
		return false
	})

	link.Delay(200*time.Millisecond, 0)
	candidate := NewCandidate(nc, prefix, "a", time.Second)
	until("another server leads it", func() bool {
		ctx := limit(t)
		if term, err := candidate.Campaign(ctx); err == nil {
			for term.Leads() && servers.Leader(stream) == 0 && ctx.Err() == nil {
				_ = retry.Sleep(ctx, 10*time.Millisecond)
			}
			_ = term.Close()
		}
		return servers.Leader(stream) != 0
	})
}
