//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// In these scenarios the input of a ticking operator ends early. The job is killed when the operator's total has been
// published, and before its last snapshot, so it must finish again. Format 8 gave it no last tick.
func init() { All = append(All, ended("ended_bolt", endedBolt), ended("ended_step", endedStep)) }

func ended(shape string, build func(*Env) topology.Topology) Scenario {
	return Scenario{
		Shape: shape, Strategy: strategy.Backtrack, Outside: NATS,
		Prepare: relay.Prepare, Build: build, Got: gotMessages,
		Want: func(size int64) []string { return append(relay.Want(size), line("total", summed*(summed-1)/2)) },
	}
}

// summed is how many values of the short source count. The others take the time for a snapshot, so that the total
// leaves without waiting for the log.
const summed = 100

func endedBolt(e *Env) topology.Topology {
	long := spout.Generate(e.Size, func(n int64, out spout.Emitter) error {
		e.Read("long", n)
		if n%10 != 0 {
			return nil
		}
		return out.Emit(line(n))
	})
	short := spout.Generate(e.Size/4, func(n int64, out spout.Emitter) error {
		e.Read("short", n)
		if n >= summed {
			return nil
		}
		return out.Emit(n)
	})
	newTotal := func() bolt.Bolt { return &totalBolt{lastTotal: lastTotal{e: e}} }
	config := jetstream.SinkConfig{Conn: e.NATS, Stream: "OUT", Subject: "out", Timeout: time.Minute}

	b := topology.New("ended")
	b.Spout("long", e.pausingSpout(long)).Fields("line")
	b.Spout("short", e.pausingSpout(short)).Fields("n")
	b.Bolt("total", newTotal).Shuffle("short").Tick(time.Hour).Fields("line")
	b.Bolt("out", jetstream.Bolt(config, jetstream.Field("line"))).Shuffle("long").Shuffle("total")
	return b
}

func endedStep(e *Env) topology.Topology {
	t := stream.New("ended")
	long := e.events(t, "long", stream.Generate(e.Size, eventOf))
	lines := stream.FlatMap(long, "some", func(v event, out func(string)) {
		if v.N%10 == 0 {
			out(line(v.N))
		}
	})
	short := e.events(t, "short", stream.Generate(e.Size/4, eventOf))
	first := stream.Filter(short, "first", func(v event) bool { return v.N < summed })
	total := stream.Process("total", func() *lastTotal { return &lastTotal{e: e} },
		stream.On(first, (*lastTotal).add), stream.OnTick(time.Hour, (*lastTotal).tick), stream.OnEnd((*lastTotal).end))
	e.publish(stream.Merge(lines, total), false)
	return t
}

// A lastTotal is a processor that adds numbers, and shows a last tick by a line.
type lastTotal struct {
	e        *Env
	sum      total
	finished bool
}

func (s *lastTotal) add(_ *stream.Context, v event, _ func(string)) error {
	s.sum.sum += v.N
	return nil
}

func (*lastTotal) tick(c *stream.Context, now time.Time, out func(string)) error {
	if isLast(now, c) {
		out("tick")
	}
	return nil
}

// isLast tells the tick at the end of the input from the others: it is ahead of the clock.
func isLast(tick time.Time, c bolt.Context) bool { return tick.Sub(c.Now()) > time.Minute }

func (s *lastTotal) end(_ *stream.Context, out func(string)) error {
	s.finished = true
	out(line("total", s.sum.sum))
	return nil
}

// Snapshot has the run that writes a fixture killed at the last one, once the sink has had the time to publish.
func (s *lastTotal) Snapshot() ([]byte, error) {
	if s.finished && s.e.Pauses {
		time.Sleep(100 * time.Millisecond)
		s.e.Read("total", s.e.Size/2)
	}
	return s.sum.Snapshot()
}

func (s *lastTotal) Restore(data []byte) error { return s.sum.Restore(data) }

// A totalBolt is the same as a bolt.
type totalBolt struct {
	lastTotal
	task bolt.Context
}

func (s *totalBolt) Prepare(c bolt.Context) error {
	s.task = c
	return nil
}

func (s *totalBolt) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return s.sum.Execute(ctx, t, out)
}

func (s *totalBolt) Tick(_ context.Context, now time.Time, out bolt.Emitter) error {
	if !isLast(now, s.task) {
		return nil
	}
	return out.Emit("tick")
}

func (s *totalBolt) Finish(ctx context.Context, out bolt.Emitter) error {
	s.finished = true
	return s.sum.Finish(ctx, out)
}
