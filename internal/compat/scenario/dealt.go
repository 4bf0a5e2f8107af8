//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func init() { All = append(All, under(dealt, strategy.Backtrack)...) }

// dealt has two streams between the same tasks, and Shuffles on the way to a bolt that writes by key. In format 8 each
// stream had its own channel, and those Shuffles dealt their tuples out in turn.
var dealt = Scenario{
	Shape: "dealt", Outside: NATS, Build: buildDealt, Got: gotMessages,
	Prepare: func(e *Env) error { return e.makeStream("OUT", "out.*") },
	Want: func(size int64) (want []string) {
		for n := range size {
			if name := streamOf(n); name != "" {
				want = append(want, line(name, n))
			}
		}
		return want
	},
}

// streamOf returns the stream on which a number travels; "" if it is left out.
func streamOf(n int64) string { return []string{"left", "", "right", "", "", "right", ""}[n%7] }

func buildDealt(e *Env) topology.Topology {
	numbers := spout.Generate(e.Size, func(n int64, out spout.Emitter) error {
		e.Read("numbers", n)
		if streamOf(n) == "" {
			return nil
		}
		return out.On(streamOf(n)).Emit(n)
	})
	describe := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Emit(line(t.Stream(), t.Int(0)), eventOf(t.Int(0)).User)
	})
	byUser := func(t tuple.Tuple) jetstream.Message {
		return jetstream.Message{Subject: "out." + t.String(1), Data: t.Bytes(0)}
	}
	config := jetstream.SinkConfig{Conn: e.NATS, Stream: "OUT", Timeout: time.Minute}

	b := topology.New("dealt")
	b.Spout("numbers", e.pausingSpout(numbers)).Parallel(2).Stream("left", "n").Stream("right", "n")
	b.Bolt("describe", describe).Parallel(2).Shuffle("numbers:left").Shuffle("numbers:right").Fields("line", "user")
	b.Bolt("out", jetstream.Bolt(config, byUser)).Parallel(3).Shuffle("describe")
	return b
}
