package scenario

import (
	"time"

	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func init() {
	All = append(All, under(routes, strategy.Backtrack, strategy.Barrier)...)
	All = append(All, under(subjects, strategy.Backtrack)...)
}

// routes has forward edges that are not fused: to as many tasks, to more and to fewer. Up to format 6 they dealt
// their values out in turn.
var routes = Scenario{
	Shape: "routes", Ordered: true, Got: Published,
	Build: func(e *Env) topology.Topology {
		t := stream.New("routes")
		same := func(text string) string { return text }
		byUser := stream.KeyBy(e.events(t, "events", stream.Generate(e.Size, eventOf)), event.user)
		totals := stream.Process("totals", func() *running { return new(running) }, stream.OnKeyed(byUser, (*running).add)).Parallel(2)
		wider := stream.Map(stream.Map(totals, "isolated", same).Isolate(), "wider", same).Parallel(3)

		parts := stream.From(t, "parts", pausing(e, stream.Generate(e.Size, eventOf))).Parallel(3)
		lines := stream.Map(parts, "parts-read", func(v event) string {
			for range 3 { // as slowly as the other source
				e.Read("parts", v.N)
			}
			return line(v.N%3, v.N)
		})
		fewer := stream.Map(stream.Map(lines, "dropping", same).Drop(), "fewer", same).Parallel(2)
		e.write(wider, fewer)
		return t
	},
	Want: func(size int64) (want []string) {
		totals := map[string]int64{}
		for _, v := range eventsOf(size) {
			totals[v.User] += v.Amount
			want = append(want, line(v.User, v.N, totals[v.User]), line(v.N%3, v.N))
		}
		return want
	},
}

// running emits the total of a user at each event.
type running struct{ totals *stream.State[string, int64] }

func (r *running) Open(c *stream.Context) (err error) {
	r.totals, err = stream.OpenState[string, int64](c, "totals")
	return err
}

func (r *running) add(_ *stream.Context, v event, out func(string)) error {
	total := r.totals.At(v.User)
	*total += v.Amount
	out(line(v.User, v.N, *total))
	return nil
}

// subjects has a sink with keys and several tasks, right behind its source. Only the stream knows how far it came
// after the last snapshots.
var subjects = Scenario{
	Shape: "subjects", Outside: NATS, Ordered: true, Got: gotMessages,
	Prepare: func(e *Env) error { return e.makeStream("OUT", "out.*") },
	Build: func(e *Env) topology.Topology {
		t := stream.New("subjects")
		some := stream.Filter(e.events(t, "events", stream.Generate(e.Size, eventOf)), "some", func(v event) bool { return v.N%2 == 0 })
		stream.To(some, "out", jetstream.Sink(jetstream.SinkConfig{Conn: e.NATS, Stream: "OUT", Timeout: time.Minute}, func(v event) jetstream.Message {
			return jetstream.Message{Subject: "out." + v.User, Data: []byte(line(v.User, v.N))}
		})).Parallel(3)
		return t
	},
	Want: func(size int64) (want []string) {
		for n := int64(0); n < size; n += 2 {
			want = append(want, line(eventOf(n).User, n))
		}
		return want
	},
}
