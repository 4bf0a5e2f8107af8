package nimbus_test

import (
	"context"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The server that leads the bucket's stream becomes slow. Nimbus has another lead it, goes on leading, and answers.
func TestSlowServer(t *testing.T) {
	suite.System(t)
	if testing.Short() {
		t.Skip("starts three servers")
	}
	t.Parallel()
	servers, link := natstest.ServeSlow(t)
	s := newSiteOn(t, servers)
	s.nimbus("n-2", nil)
	s.submit("words")
	stream := "KV_" + s.p.Bucket()
	servers.Lead(s.nc, stream, 0)
	before, err := s.list()
	if err != nil {
		t.Fatal(err)
	}
	link.Delay(100*time.Millisecond, 0.05)
	began := time.Now()
	s.until("another server leads it", func() bool { return servers.Leader(stream) != 0 })
	t.Logf("another server leads after %v", time.Since(began).Round(10*time.Millisecond))
	answered, slowest := 0, time.Duration(0)
	s.until("list is answered ten times", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		asked := time.Now()
		if _, err := natscluster.Request[cluster.ListReply](ctx, s.nc, s.p.API(cluster.View, cluster.VerbList), nil); err == nil {
			answered++
			slowest = max(slowest, time.Since(asked))
		}
		return answered == 10
	})
	t.Logf("the slowest of ten calls of list was answered in %v", slowest.Round(time.Millisecond))
	s.submit("more")
	// How many leases run out before the slow server is avoided depends on the machine's load. That they stop doing so does not.
	epoch, since := before.Epoch, time.Now()
	s.until("one epoch lasts for three leases", func() bool {
		if now, err := s.list(); err != nil || now.Epoch != epoch || servers.Leader(stream) == 0 {
			epoch, since = now.Epoch, time.Now()
		}
		return time.Since(since) > 3*time.Second
	})
	t.Logf("epoch %d has become %d", before.Epoch, epoch)
}
