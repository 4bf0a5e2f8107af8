package stream

import (
	"context"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

type exactly[T any] struct{}

func (exactly[T]) Exact()                         {}
func (e exactly[T]) New() Writer[T]               { return e }
func (exactly[T]) Write(context.Context, T) error { return nil }

// A zone reaches a sink that asks for it, unless a replay could then differ from what was emitted before.
func TestZoneBeforeExactSink(t *testing.T) {
	east := time.Date(2026, 7, 1, 0, 30, 0, 0, time.FixedZone("", 7200))
	for name, test := range map[string]struct {
		rules       rules.Rules
		state, kept bool
	}{
		"without state":        {kept: true},
		"after a step's state": {state: true},
		"in a log of 0.1":      {rules: rules.First},
	} {
		top := New("zones")
		in := From(top, "in", Slice(1))
		var times Stream[time.Time]
		if test.state {
			counts := KeyBy(in, func(n int) int { return n }).Count("step")
			times = Map(counts, "time", func(Entry[int, int64]) time.Time { return east })
		} else {
			times = Map(in.Rebalance(), "step", func(int) time.Time { return east })
		}
		To(times, "out", Sink[time.Time](exactly[time.Time]{})).Isolate()
		plan, err := top.Builder().Build()
		if err != nil {
			t.Fatal(err)
		}
		x := plan.Operator("step").Bolt()
		ctx := bolttest.NewContext("step", 0, 1)
		ctx.Who.Rules = int(test.rules)
		if err := x.(bolt.Preparer).Prepare(ctx); err != nil {
			t.Fatal(err)
		}
		out := bolttest.NewEmitter("value")
		if err := x.Execute(t.Context(), sentBy(t, "in"), out); err != nil {
			t.Fatal(err)
		}
		if err := x.(bolt.Finisher).Finish(t.Context(), out); err != nil {
			t.Fatal(err)
		}
		if _, flat := out.Rows("")[0][0].(time.Time); flat == test.kept {
			t.Errorf("%s: emitted %v", name, out.Rows(""))
		}
	}
}

// sentBy returns a tuple of an operator with the value 1.
func sentBy(t *testing.T, operator string) tuple.Tuple {
	plain := bolttest.MustTuple("value", 1)
	cursor := new(tuple.Cursor)
	cursor.Reset(plain.Encoded(), tuple.Origin{Channel: &msgid.Channel{Source: msgid.Alias{Operator: operator}}, First: 1, Fields: plain.Fields()})
	if _, err := cursor.Next(); err != nil {
		t.Fatal(err)
	}
	return cursor.Tuple()
}
