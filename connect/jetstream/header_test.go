package jetstream

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Messages that their stream has acted on, or has taken from another, are passed on as they are read.
func TestHeadersThatDoNotTravel(t *testing.T) {
	onStage(t, "to a stream that would obey", func(c *jetstream.StreamConfig) { c.AllowRollup, c.AllowMsgTTL = true, true }, func(g *stage) {
		_, err := g.js.CreateStream(g.Context(), jetstream.StreamConfig{Name: "in", AllowRollup: true, AllowMsgTTL: true, AllowAtomicPublish: true})
		check(g, err)
		headers := []nats.Header{
			{"Nats-Rollup": {"sub"}}, {"Nats-TTL": {"1h"}}, {"Nats-Expected-Last-Sequence": {"2"}}, {"Nats-Expected-Last-Subject-Sequence": {"3"}},
			{"Nats-Batch-Id": {"b"}, "Nats-Batch-Sequence": {"1"}, "Nats-Batch-Commit": {"1"}},
		}
		for _, h := range headers {
			h.Set("Kind", "kept")
			_, err := g.js.PublishMsg(g.Context(), &nats.Msg{Subject: "in", Header: h})
			check(g, err)
		}
		_, err = g.js.CreateStream(g.Context(), jetstream.StreamConfig{Name: "sourced", Sources: []*jetstream.StreamSource{{Name: "in"}}})
		check(g, err)
		time.Sleep(10 * time.Second)
		g.others(1)
		a, n := g.task(0, 1), 0
		for _, name := range []string{"in", "sourced"} {
			check(g, untilEnd(g.T, begun(g.T, Messages(g.config.Conn, name).AllowGaps().Ends()), func(m Message) {
				n++
				id, _ := a.tuple(n)
				a.Identify(id)
				m.Subject = "out.x"
				check(g, a.Write(g.Context(), m))
			}))
		}
		check(g, a.Finish(g.Context(), nil))
		for seq := range uint64(2 * len(headers)) {
			m, err := g.stream().GetMsg(g.Context(), seq+2)
			check(g, err)
			// The sink adds this one to keep the order.
			if strings.HasPrefix(m.Header.Get("Nats-Expected-Last-Msg-Id"), a.task.Topology+"/") {
				m.Header.Del("Nats-Expected-Last-Msg-Id")
			}
			if got := slices.Sorted(maps.Keys(m.Header)); !slices.Equal(got, []string{markHeader, "Kind", "Nats-Expected-Stream", "Nats-Msg-Id"}) {
				g.Errorf("message %d has %q", m.Sequence, got)
			}
		}
	})
}
