package nimbus_test

import (
	"slices"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// The files of a task are listed, and read page by page.
func TestReadLogFiles(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.nimbus("n-1", nil)
		s.host("a")
		s.host("b")
		s.untilHosts(2)
		files := string(s.p) + "." + string(s.submit("words").Instance) + ".log.count~."
		for _, name := range []string{"0-1-a-2", "0-1-a-1", "0-1-a-1", "1-1-b-1"} {
			must.Get(s.jetStream().Publish(t.Context(), files+name, make([]byte, s.nc.MaxPayload()/3)))
		}
		read := func(q cluster.ReadLogRequest) *cluster.ReadLogReply {
			q.Name, q.Task = "words", msgid.Alias{Operator: "count"}
			return must.Get(ask[*cluster.ReadLogReply](s, cluster.Operate, cluster.VerbReadLog, q))
		}
		if got := read(cluster.ReadLogRequest{Files: true}).Files; !slices.Equal(got, []string{"1-a-1", "1-a-2"}) {
			t.Errorf("files %q", got)
		}
		q := cluster.ReadLogRequest{File: "1-a-1"}
		for _, more := range []bool{true, false} {
			page := read(q)
			if len(page.Entries) != 1 || page.More != more {
				t.Fatalf("from %d: %d entries, more: %v", q.From, len(page.Entries), page.More)
			}
			q.From = page.Entries[0].Pos + 1
		}
	})
}
