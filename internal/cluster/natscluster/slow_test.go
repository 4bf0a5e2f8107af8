package natscluster

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The candidate's own server leads the bucket's stream, and is so far from the others that no term lasts. It still
// answers reads at once. The candidate has another server lead, however long earlier remedies have made it wait.
func TestServerTooSlowForATerm(t *testing.T) {
	suite.System(t)
	if testing.Short() {
		t.Skip("starts three servers")
	}
	t.Parallel()
	servers, link := natstest.ServeSlow(t)
	nc := dialFrom(t, servers, 0)
	stream := "KV_" + prefix.Bucket()
	if !suite.Eventually(100*time.Millisecond, func() bool { return Setup(limit(t), nc, prefix, 3) == nil }) {
		t.Fatal("the bucket cannot be set up")
	}
	servers.Lead(nc, stream, 0)

	link.Delay(200*time.Millisecond, 0)
	candidate := NewCandidate(nc, prefix, "a", time.Second)
	candidate.pace.wait = maxPaceWait
	candidate.pace.next = time.Now().Add(time.Hour)
	replaced := func() bool { return servers.Leader(stream) != 0 }
	replacedAfterTerm := func() bool {
		if term, err := candidate.Campaign(limit(t)); err == nil {
			suite.Eventually(10*time.Millisecond, func() bool { return !term.Leads() || replaced() })
			_ = term.Close()
		}
		return replaced()
	}
	if !suite.Eventually(100*time.Millisecond, replacedAfterTerm) {
		t.Fatal("the slow server still leads the bucket's stream")
	}
}
