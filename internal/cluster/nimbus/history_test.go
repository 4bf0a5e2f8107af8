package nimbus_test

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/history"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// Nimbus records the history while nobody asks, and sends it only on request.
func TestHistoryIsThereAtFirstRequest(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.nimbus("n-1", unhurried)
		s.host("host-1")
		s.untilHosts(1)
		r := s.submit("words")
		time.Sleep(4 * history.Interval)
		request := cluster.DescribeRequest{Name: "words", History: true}
		h := must.Get(ask[cluster.Description](s, cluster.View, cluster.VerbDescribe, request)).History
		if h == nil || len(h.At) < 3 || len(h.Series) != len(r.Spec.Operators) || h.Series[0].Rate[2] != 0 {
			t.Errorf("the history of tasks at rest is %+v", h)
		}
		if d := must.Get(s.describe("words")); d.History != nil {
			t.Error("a plain description has the history")
		}
	})
}
