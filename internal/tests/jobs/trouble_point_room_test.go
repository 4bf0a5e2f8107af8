package jobs

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// No snapshot has the state yet, so the size of the task log tells nothing of the room that a restore point needs.
func TestRestorePointOfStateThatTheLogLacks(t *testing.T) {
	t.Parallel()
	const keys, each = 192, 64 << 10
	j, log, url, top := newJob(t), new(runLog), serveJetStream(t, 1<<30), stream.New("job")
	nc, _ := natstest.MakeStream(t, url, "IN")
	defer nc.Close()
	fill := func(s *stream.State[int, []byte], _ sale) string {
		for key := range keys {
			*s.At(key) = make([]byte, each)
		}
		return "filled"
	}
	to(j, keep(stream.KeyBy(from(j, top, "in", sale{}), sale.shop), 0, fill).Parallel(1))
	warned := func() bool { return log.times("without a recent restore point") > 0 }
	whole := func(s natsstore.Info) bool { return s.Bytes > keys*each }
	j.dir = ""
	j.until = func() bool {
		stores := must.Get(natsstore.List(t.Context(), nc, natsstore.Name{}))
		return warned() || slices.ContainsFunc(stores, whole)
	}
	rarely := askback.WithSnapshotEvery(time.Hour)
	j.must(top, askback.WithServer(url), askback.WithKeep(), rarely, oftenPoints, log.option())
	if warned() {
		t.Errorf("a healthy job has warned:\n%s", &log.text)
	}
	j.want("filled")
}
