package plans_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Logs and cluster records of release 0.1 name these numbers, which its code has computed. Never change one: if
// the test fails, those logs no longer open.
func TestFirstVersions(t *testing.T) {
	check := func(name string, of topology.Topology, s strategy.Strategy, want uint64) {
		t.Helper()
		if got := planOf(t, of, s).VersionUnder(int(rules.First)); got != want {
			t.Errorf("%s: version %#016x, want %#016x", name, got, want)
		}
	}
	minute, hour := stream.Tumbling(time.Minute), stream.SameWindow(time.Hour)
	for _, c := range []struct {
		name    string
		declare func(visits)
		want    uint64
	}{
		{"count", func(v visits) { end(byPage(v).Count("step").Parallel(3)) }, 0xbaa1dd68621ff0ec},
		{"every", func(v visits) { end(byPage(v).Every(time.Second).Count("step")) }, 0x110c19d47af5b1c7},
		{"combine", func(v visits) { end(byPage(v).Combine().Every(time.Second).Count("step")) }, 0xc489a33be07ca035},
		{"expire", func(v visits) { end(byPage(v).ExpireAfter(time.Hour).Count("step")) }, 0xd09185166415fd4d},
		{"expire by clock", func(v visits) { end(byPage(v.ByProcessingTime()).ExpireAfter(time.Hour).Count("step")) }, 0xd52c00e649724450},
		{"reduce", func(v visits) { end(stream.Reduce(byPage(v), "step", func(a, _ visit) visit { return a }).Global()) }, 0xb7d3497653442efe},
		{"aggregate", func(v visits) { end(stream.Aggregate(byPage(v), "step", func(*int, visit) {}).Broadcast()) }, 0x850dc94edf49a6ba},
		{"tumbling", window(minute), 0x8e68f5e47de09f1e},
		{"hopping", window(stream.Hopping(90*time.Minute, 1500*time.Millisecond)), 0xf10750659a4f86f2},
		{"sessions", window(stream.Sessions(time.Minute)), 0xb1fcbe41ddba29e6},
		{"all time", window(stream.AllTime()), 0x08a87ce6097bc233},
		{"whole", func(v visits) { end(stream.WindowAll(v, minute).DropLate().Combine().Count("step")) }, 0xa41dd0167e480041},
		{"window by clock", func(v visits) { window(minute)(v.ByProcessingTime()) }, 0xf61cad74200c0b96},
		{"close idle", func(v visits) { end(stream.Window(byPage(v), minute).DropLate().CloseIdle().Count("step")) }, 0xa44a63551d499cad},
		{"revisions", func(v visits) {
			counts := stream.Window(byPage(v), minute).Lateness(time.Hour).Early(time.Second).Count("step")
			end(counts)
			stream.To(stream.Revisions(counts), "revisions", nowhere[stream.Revision[string, int64]]{})
			stream.To(stream.Late[visit](counts), "late", nowhere[visit]{})
		}, 0xf805738000de1c9d},
		{"last", last(4, 2), 0xe2069e342630be0a},
		{"last tumbling", last(4, 4), 0xdccdabace83a271d},
		{"inner", func(v visits) { end(join(v, stream.Between(-time.Second, time.Hour)).Inner("step")) }, 0xf83e715cbf82cf66},
		{"left", func(v visits) { end(join(v, stream.Between(0, 0)).Left("step")) }, 0xde41339c702375c2},
		{"right", func(v visits) { end(join(v, hour).Right("step")) }, 0x927b4161df5619f3},
		{"full", func(v visits) { end(join(v, hour).Full("step")) }, 0x6a7140ed0e774d9d},
		{"enrich", func(v visits) { end(stream.Enrich(byPage(v), byPage(v)).DropLate().Left("step")) }, 0x0a0b94cafd60c29b},
		{"enrich expires", func(v visits) { end(stream.Enrich(byPage(v), byPage(v)).Expire(time.Hour).DropLate().Inner("step")) }, 0x2f1d1a1457821f77},
		{"process", func(v visits) { end(process(v, time.Second)) }, 0x69c067ff6fab6a9b},
		{"process by clock", func(v visits) { end(process(v.ByProcessingTime(), time.Minute)) }, 0xab0354f554aedd52},
		{"dead letters", func(v visits) {
			kept := pass(v, "step").Retry(1, 0)
			end(kept.Rebalance())
			stream.To(stream.DeadLetters[visit](kept), "lost", nowhere[stream.Dead[visit]]{})
		}, 0x20e9234364fd6a6d},
		{"unread", func(visits) {}, 0x4be2ad9c97233a36},
		{"file sink", func(v visits) { stream.To(process(v, time.Second), "out", files.Sink[visit]("out")) }, 0x7aca29545b1ac89d},
		{"jetstream sink", func(v visits) {
			c := jetstream.SinkConfig{Conn: new(nats.Conn), Stream: "s", Subject: "s"}
			stream.To(v, "out", jetstream.Sink(c, func(visit) (m jetstream.Message) { return m }))
		}, 0x78d038e83ef90793},
		{"postgres", table(postgres.Config{}), 0x5f22080147d0efb0},
		{"postgres by row", table(postgres.Config{Batch: 1}), 0x78d038e83ef90793},
		{"postgres held", table(postgres.Config{Hold: true}), 0x78d038e83ef90793},
		{"lines", func(v visits) { end(stream.Map(v, "step", func(visit) (l files.Line) { return l })) }, 0xcc1eeea3c692ae43},
		{"messages", func(v visits) { end(stream.Map(v, "step", func(visit) (m jetstream.Message) { return m })) }, 0x0dd5b08cfd190c1e},
	} {
		check(c.name, program(c.declare), strategy.Backtrack, c.want)
	}
	check("rows backtrack", rows(), strategy.Backtrack, 0x3dcfb62d409f9b4a)
	check("rows ack", rows(), strategy.Ack, 0x3dcfb62d409f9b4a)
	check("rows barrier", rows(), strategy.Barrier, 0x7e983485d3d052fe)
	check("rows acker", rows(), strategy.Acker, 0xc3a567bf0341baa0)
	check("rows none", rows(), strategy.None, 0x3dcfb62d409f9b4a)
}

func planOf(t *testing.T, of topology.Topology, s strategy.Strategy) *topology.Plan {
	t.Helper()
	with := must.Get(strategies.Of(s))
	p, err := of.Builder().BuildWith(with.Extension, with.Described())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

type visit struct {
	Page string
	At   time.Time `askback:"at"`
}

type visits = stream.Stream[visit]

// program declares steps behind a source of visits with event time.
func program(declare func(visits)) *stream.Topology {
	t := stream.New("visits")
	in := stream.From(t, "in", stream.Slice(visit{})).IdleAfter(time.Second)
	declare(stream.AssignTime(in, "clock", func(v visit) time.Time { return v.At }, 0))
	return t
}

func byPage(v visits) stream.Keyed[string, visit] {
	return stream.KeyBy(v, func(v visit) string { return v.Page })
}

func window(w stream.Windows) func(visits) {
	return func(v visits) { end(stream.Window(byPage(v), w).DropLate().Count("step")) }
}

func last(size, every int) func(visits) {
	return func(v visits) { end(stream.AggregateLast(byPage(v), "step", size, every, stream.Count[visit]())) }
}

func join(v visits, within stream.Interval) stream.Joined[string, visit, visit] {
	return stream.Join(byPage(v), byPage(v), within).DropLate()
}

func process(v visits, every time.Duration) visits {
	return stream.Process("step", func() int { return 0 },
		stream.OnKeyed(byPage(v), func(int, *stream.Context, visit, func(visit)) error { return nil }),
		stream.OnTick(every, func(int, *stream.Context, time.Time, func(visit)) error { return nil }))
}

func pass[T any](s stream.Stream[T], name string) stream.Stream[T] {
	return stream.Filter(s, name, func(T) bool { return true })
}

func table(c postgres.Config) func(visits) {
	c.Open, c.Table = func() (*sql.DB, error) { return nil, nil }, "t"
	return func(v visits) { stream.To(v, "out", postgres.Sink[visit](c)).Drop() }
}

func end[T any](s stream.Stream[T]) { stream.To(s, "out", nowhere[T]{}) }

type nowhere[T any] struct{}

func (n nowhere[T]) New() stream.Writer[T]        { return n }
func (nowhere[T]) Write(context.Context, T) error { return nil }

// rows is a topology of spouts and bolts with every grouping.
func rows() *topology.Builder {
	b, made := topology.New("rows"), func() bolt.Bolt { return idle{} }
	b.Spout("in", spout.Generate(1, func(int64, spout.Emitter) error { return nil })).Parallel(2).Fields("a", "b").Stream("side", "c")
	b.Bolt("x", made).Parallel(3).GroupBy("in", "b", "a").Direct("in:side").Fields("f").Tick(time.Second).Semantics(`a "text"`).DeadLetter()
	b.Bolt("y", made).Custom("x", "first", func(*tuple.Row, int) int { return 0 }).PartialKey("in", "a").All("x:dead").Fields("g").Nondeterministic(topology.PerTuple)
	b.Bolt("z", made).Shuffle("x").LocalOrShuffle("y").Global("in").Keyed("in:side").AlignedTick(time.Minute).Nondeterministic(topology.PerFrame)
	return b
}

type idle struct{}

func (idle) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (idle) Tick(context.Context, time.Time, bolt.Emitter) error      { return nil }
