package worker_test

import (
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// Frames within a worker reach NATS only on the edge that a tap asks for, and its tasks get none twice. Signals always reach NATS.
func TestMirror(t *testing.T) {
	s := newSite(t)
	watch := func(subject string, is func([]byte) bool) *atomic.Int64 {
		n := new(atomic.Int64)
		_, err := s.nc.Subscribe("askback."+string(s.instance)+subject, func(m *nats.Msg) {
			if is(m.Data) {
				n.Add(1)
			}
		})
		check(t, err)
		return n
	}
	lines, words, acks := watch(".data.lines.>", channel.IsFrame), watch(".data.split.>", channel.IsFrame), watch(".ctl.count.>", channel.IsSignal)
	check(t, s.nc.Flush())
	l := s.launch(0, "lines", "split", "count", "out")
	s.start(l)
	s.under(0, "count.1")
	s.until("ACKs are on NATS", func() bool { return acks.Load() > 0 })
	if n := words.Load(); n > 0 {
		t.Errorf("%d frames were published without a tap", n)
	}
	mirror := func(to string) error {
		_, err := natscluster.Request[struct{}](t.Context(), s.nc, s.subjects.Worker(l.Slot, cluster.VerbMirror), cluster.MirrorRequest{Task: alias("split", 0), To: to})
		return err
	}
	if mirror("nobody") == nil {
		t.Error("the worker mirrors frames to an operator that does not exist")
	}
	check(t, mirror("count"))
	s.until("frames of the edge are on NATS", func() bool { return words.Load() > 50 })
	if n := lines.Load(); n > 0 {
		t.Errorf("%d frames of another edge were published", n)
	}
	before := s.heartbeat(0).Sent
	s.until("another heartbeat comes", func() bool { return s.heartbeat(0).Sent > before })
	for _, task := range s.heartbeat(0).Tasks {
		if task.Counters.Duplicates > task.Counters.Replayed {
			t.Errorf("%v: %+v", task.Alias, task.Counters)
		}
	}
}
