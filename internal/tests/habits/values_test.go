package habits_test

import (
	"context"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func TestEmittedValueKeepsItsContentOrIsRefused(t *testing.T) {
	type private struct{ word string }
	type stamped struct {
		time.Time
		Word string
	}
	type tagged struct {
		Word  string
		mu    sync.Mutex
		cache string `msgpack:"-"`
	}
	in, guarded := bolttest.MustTuple("word", "pear"), &tagged{Word: "pear", cache: "p"}
	guarded.mu.Lock()
	for _, test := range []struct {
		value       any
		want, cause string
	}{
		{value: in, want: "[[[pear]]]"},
		{value: in.Field("word"), want: "[[pear]]"},
		{value: fmt.Errorf("bad %s", "pear"), want: "[[bad pear]]"},
		{value: guarded, want: "[[map[Word:pear]]]"},
		{value: []any{time.Unix(0, 0).Unix(), nil, "pear"}, want: "[[[0 <nil> pear]]]"},
		{value: private{"pear"}, cause: "field word"},
		{value: map[string]any{"a": []any{&private{"pear"}}}, cause: "field word"},
		{value: []tuple.Tuple{in}, cause: "tuple.Tuple"},
		{value: stamped{Word: "pear"}, cause: "embedded field"},
		{value: func() {}, cause: "func()"},
		{value: make(chan int), cause: "chan int"},
	} {
		out := bolttest.NewEmitter("what")
		wantCause(t, out.Emit(test.value), test.cause)
		if got := fmt.Sprint(out.Rows("")); test.cause == "" && got != test.want {
			t.Errorf("a %T arrives as %s, want %s", test.value, got, test.want)
		}
	}
}

func TestEqualKeysMeetOrAreRefused(t *testing.T) {
	at, minusZero := time.Unix(1e9, 0), math.Copysign(0, -1)
	for name, test := range map[string]struct {
		keys  []any
		cause string
	}{
		"integers":  {keys: []any{300, int16(300), uint32(300), uint64(300)}},
		"text":      {keys: []any{"pear", []byte("pear")}},
		"floats":    {keys: []any{float32(0.5), 0.5}},
		"NaN":       {keys: []any{math.NaN(), math.Float64frombits(0xfff8000000000123)}},
		"zones":     {keys: []any{at.UTC(), at.In(time.FixedZone("east", 3600))}},
		"maps":      {keys: []any{map[string]any{"a": 1, "b": 0.0}, map[string]any{"b": 0.0, "a": 1}}},
		"-0":        {keys: []any{0.0, minusZero}, cause: "negative zero"},
		"nested -0": {keys: []any{[]any{"a", []float64{1, minusZero}}}, cause: "negative zero"},
	} {
		t.Run(name, func(t *testing.T) {
			var tasks sync.Map
			b := topology.New("habit")
			b.Spout("in", spout.Slice(test.keys...)).Fields("key")
			b.Bolt("x", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
				if first, _ := tasks.LoadOrStore("first", t.ID().Channel.Target); first != t.ID().Channel.Target {
					return fmt.Errorf("an equal key has gone to %v", first)
				}
				return nil
			})).Parallel(16).GroupBy("in", "key")
			wantCause(t, run(t, b), test.cause)
		})
	}
}

func TestDecimalKeysOfMixedScalesAreRefused(t *testing.T) {
	const mixed = "decimals of different scales"
	decimals := func(texts ...string) (all []decimal.Decimal) {
		for _, text := range texts {
			all = append(all, decimal.MustParse(text))
		}
		return all
	}
	var short, padded []decimal.Decimal
	for i := range int64(20) {
		short = append(short, decimal.New(10*i+5, 1))
		padded = append(padded, short[i].Round(2))
	}
	for name, test := range map[string]struct {
		spout, step []decimal.Decimal
		cause       string
	}{
		"one scale":   {spout: padded, step: padded},
		"trimmed":     {spout: decimals("10", "-1.5", "NaN", "1.25"), step: short},
		"in a spout":  {spout: decimals("1.5", "1.50"), cause: mixed},
		"in a step":   {step: decimals("7.0", "7"), cause: mixed},
		"two senders": {spout: short, step: padded, cause: mixed},
	} {
		t.Run(name, func(t *testing.T) {
			b := topology.New("habit")
			b.Spout("spout", spout.Slice(test.spout...)).Fields("key")
			b.Spout("versions", spout.Slice("1.1", "1.10")).Fields("key")
			stream.From(stream.Of(b), "step", stream.Slice(test.step...))
			stream.From(stream.Of(b), "texts", stream.Slice("1.1", "1.10"))
			x := b.Bolt("x", bolt.NewCollector().New).Parallel(4)
			x.GroupBy("spout", "key").GroupBy("versions", "key").GroupBy("step", "value").GroupBy("texts", "value")
			wantCause(t, run(t, b), test.cause)
		})
	}
}
