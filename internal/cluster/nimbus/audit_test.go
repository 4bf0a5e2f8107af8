package nimbus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// Nimbus notes how far a log is synced, so a worker refuses one that has lost those entries.
func TestLogIsAudited(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.nimbus("n-1", func(c *nimbus.Config) { c.SyncInterval = time.Second })
		s.host("a")
		s.untilHosts(1)
		r := s.submit("words")
		opt := natslog.Options{Prefix: string(s.p), Topology: string(r.Instance), Attach: true}
		log := must.Get(natslog.Open(t.Context(), s.nc, opt))
		task := msgid.Alias{Operator: "count"}
		must.Get(log.Append(t.Context(), task, 0, []byte("entry")))
		time.Sleep(2 * natslog.AuditEvery)
		must.Do(t, log.Purge(t.Context(), task, checkpoint.End))
		if e, err := log.Last(t.Context(), task); !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("the last entry is at %d, with %v; want ErrDamaged", e.Pos, err)
		}
	})
}
