package habits_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A table is a sink whose key is a number modulo tableKeys. It notes the writes that go back to an earlier number.
type table struct {
	mu            sync.Mutex
	rows          [tableKeys]int64
	writes, stale int
}

const tableKeys = 7

func (x *table) Write(_ context.Context, n int64) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if n < x.rows[n%tableKeys] {
		x.stale++
	}
	x.rows[n%tableKeys] = n
	x.writes++
	return nil
}

func (x *table) New() stream.Writer[int64] { return x }

func (*table) NewKey() func([]byte, int64) []byte { return appendKey }

func appendKey(dst []byte, n int64) []byte { return append(dst, byte(n%tableKeys)) }

func (x *table) bolt() bolt.Bolt { return upsert{x} }

type upsert struct{ to *table }

func (u upsert) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return u.to.Write(ctx, t.Int(0))
}

func (upsert) TupleKeys() bridge.NewKey {
	return func() func([]byte, tuple.Tuple) []byte {
		return func(dst []byte, t tuple.Tuple) []byte { return appendKey(dst, t.Int(0)) }
	}
}

type wrapper struct{ inner bolt.Bolt }

func (w wrapper) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return w.inner.Execute(ctx, t, out)
}

// A remembering is a bolt with state.
type remembering struct {
	passing
	Seen int
}

func same(n int64) int64 { return n }

// passOn adds a bolt that emits the numbers that it reads.
func passOn(b *topology.Builder, name string, tasks int) *topology.Node {
	return b.Bolt(name, newPassing).Parallel(tasks).Fields("n")
}

func TestKeyedSinkGetsEachKeyInOrder(t *testing.T) {
	const n = 20_000
	for name, declare := range map[string]func(*topology.Builder, *table){
		"last in a chain": func(b *topology.Builder, x *table) {
			b.Bolt("out", bolt.Chain("first", newPassing).Fields("n").Then("last", x.bolt).New).Parallel(3).Shuffle("in")
		},
		"alone in a chain": func(b *topology.Builder, x *table) {
			b.Bolt("out", bolt.Chain("only", x.bolt).New).Parallel(3).Shuffle("in")
		},
		"in a wrapper": func(b *topology.Builder, x *table) {
			b.Bolt("out", func() bolt.Bolt { return wrapper{x.bolt()} }).Parallel(3).Shuffle("in")
		},
		"behind two Shuffles": func(b *topology.Builder, x *table) {
			passOn(b, "a", 3).Shuffle("in")
			passOn(b, "b", 2).LocalOrShuffle("a")
			b.Bolt("out", x.bolt).Parallel(2).Shuffle("b")
		},
		"behind a bolt with state": func(b *topology.Builder, x *table) {
			passOn(b, "a", 3).Shuffle("in")
			b.Bolt("b", func() bolt.Bolt { return new(remembering) }).Global("a").Fields("n")
			b.Bolt("out", x.bolt).Global("b")
		},
		"behind a bolt and a step": func(b *topology.Builder, x *table) {
			passOn(b, "a", 3).Shuffle("in")
			stream.Map(stream.Read[int64](stream.Of(b), "a"), "map", same)
			b.Bolt("out", x.bolt).Shuffle("map")
		},
		"typed, behind a step and a bolt": func(b *topology.Builder, x *table) {
			stream.Map(stream.Read[int64](stream.Of(b), "in"), "map", same)
			passOn(b, "a", 3).Shuffle("map")
			stream.To(stream.Read[int64](stream.Of(b), "a"), "out", x)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, x := topology.New("habit"), new(table)
			b.Spout("in", numbers(n)).Fields("n")
			declare(b, x)
			if err := run(t, b); err != nil || x.writes != n || x.stale > 0 {
				t.Errorf("%d of %d writes, %d of them stale; %v", x.writes, n, x.stale, err)
			}
		})
	}
}

// Bolt "a" has 3 tasks and reads the spout.
func TestShuffleGivesWayOnlyToAKeyedSink(t *testing.T) {
	x := new(table)
	for name, c := range map[string]struct {
		senders int
		declare func(b *topology.Builder, a *topology.Node)
		want    string // the routing of a's input, and whether the plan warns
		refusal string
	}{
		"as many tasks": {3, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			b.Bolt("out", x.bolt).Shuffle("a")
		}, `"forward" false`, ""},
		"more tasks": {1, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			b.Bolt("out", x.bolt).GroupBy("a", "n")
		}, `"forward" true`, ""},
		"Rebalance": {1, func(b *topology.Builder, a *topology.Node) {
			a.Rebalance("in")
			b.Bolt("out", x.bolt).Shuffle("a")
		}, `"" false`, ""},
		"GroupBy": {1, func(b *topology.Builder, a *topology.Node) {
			a.GroupBy("in", "n")
			b.Bolt("out", x.bolt).Shuffle("a")
		}, `"" false`, ""},
		"a sink without keys": {1, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			b.Bolt("out", bolt.NewCollector().New).Shuffle("a")
		}, `"" false`, ""},
		"a bolt with state": {1, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			b.Bolt("count", func() bolt.Bolt { return new(remembering) }).Parallel(2).GroupBy("a", "n").Fields("n")
			b.Bolt("out", x.bolt).Shuffle("count")
		}, `"forward" true`, ""},
		"a typed count": {1, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			stream.KeyBy(stream.Read[int64](stream.Of(b), "a"), same).Count("count")
			b.Bolt("out", x.bolt).Shuffle("count")
		}, `"" false`, ""},
		"steps that end order": {1, func(b *topology.Builder, a *topology.Node) {
			a.Rebalance("in")
			stream.Map(stream.Read[int64](stream.Of(b), "a"), "map", same).Parallel(4)
			b.Bolt("out", x.bolt).Shuffle("map")
		}, `"" false`, "a key may end on a stale value"},
		"event time behind idle tasks": {1, func(b *topology.Builder, a *topology.Node) {
			a.Shuffle("in")
			timed := stream.AssignTime(stream.Read[int64](stream.Of(b), "a"), "time", time.UnixMilli, 0)
			stream.To(timed, "out", x)
		}, `"forward" false`, "would hold back the event time"},
	} {
		t.Run(name, func(t *testing.T) {
			b := topology.New("habit")
			b.Spout("in", numbers(1)).Parallel(c.senders).Fields("n")
			c.declare(b, passOn(b, "a", 3))
			plan := must.Get(b.Build())
			warns := strings.Contains(fmt.Sprint(plan.Warnings()), "only 1 of these 3 work")
			if got := fmt.Sprintf("%q %t", plan.Operator("a").Inputs[0].Routing(), warns); got != c.want {
				t.Errorf("got %s, want %s:\n%v", got, c.want, plan)
			}
			wantCause(t, plan.Refusal(), c.refusal)
		})
	}
}
