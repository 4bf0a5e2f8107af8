package stream

import (
	"context"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

type exactly[T any] struct{}

func (exactly[T]) Exact() {}

func (e exactly[T]) New() Writer[T] { return e }

func (exactly[T]) Write(context.Context, T) error { return nil }

// A task emits a time with the bytes of the rules under which it works.
func TestZoneBeforeExactSink(t *testing.T) {
	east := time.Date(2026, 7, 1, 0, 30, 0, 0, time.FixedZone("", 7200))
	flat := string(wire.AppendTime(nil, east))
	zoned := "\xc7\x0a\x01" + flat + "\x00\xc0\x70\x00"
	for name, test := range map[string]struct {
		rules rules.Rules
		state bool
		want  string
	}{
		"without state":                   {want: zoned},
		"after a step's state":            {state: true, want: zoned},
		"in a log of format 2":            {rules: rules.Second, want: "\x92" + flat + "\xcd\x1c\x20"},
		"after state, in one of format 2": {rules: rules.Second, state: true, want: flat},
		"in a log of 0.1":                 {rules: rules.First, want: flat},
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
		out := &lastRow{}
		out.row = tuple.NewRow(bolttest.MustTuple("value", 1).Fields(), &out.keeper)
		if err := x.Execute(t.Context(), sentBy(t, "in"), out); err != nil {
			t.Fatal(err)
		}
		if err := x.(bolt.Finisher).Finish(t.Context(), out); err != nil {
			t.Fatal(err)
		}
		if got := string(out.keeper[1:]); got != test.want {
			t.Errorf("%s: emitted %x, want %x", name, got, test.want)
		}
	}
}

// A lastRow is an emitter that keeps the bytes of its last tuple.
type lastRow struct {
	bolt.Emitter
	row    *tuple.Row
	keeper operator.LastRow
}

func (l *lastRow) Row() *tuple.Row { return l.row.Begin() }

// sentBy returns a tuple of an operator with the value 1.
func sentBy(t *testing.T, from string) tuple.Tuple {
	return sent(t, from, bolttest.MustTuple("value", 1))
}

// sent returns a tuple as one of an operator.
func sent(t testing.TB, from string, plain tuple.Tuple) tuple.Tuple {
	cursor := new(tuple.Cursor)
	cursor.Reset(plain.Encoded(), tuple.Origin{Channel: &msgid.Channel{Source: msgid.Alias{Operator: from}}, First: 1, Fields: plain.Fields()})
	if _, err := cursor.Next(); err != nil {
		t.Fatal(err)
	}
	return cursor.Tuple()
}
