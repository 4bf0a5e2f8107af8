package stream_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A reading is what the spouts of these tests emit, as the fields "sensor_id", "second" and "extra".
type reading struct {
	SensorID string
	Second   int64
}

func (r reading) time() time.Time { return time.Unix(1e9+r.Second, 0) }
func (r reading) sensor() string  { return r.SensorID }

func nthReading(i int64) reading { return reading{fmt.Sprint("s", i%5), i} }

func readingsSpout(b *topology.Builder, name string, n int64) *topology.Node {
	return b.Spout(name, spout.Generate(n, func(i int64, out spout.Emitter) error {
		return out.Emit(true, i, nthReading(i).SensorID)
	})).Fields("extra", "second", "sensor_id")
}

var relay = bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Tuple(t).Emit()
})

// describing returns a bolt that emits one text for each tuple.
func describing(text func(tuple.Tuple) string) func() bolt.Bolt {
	return bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Emit(text(t)) })
}

func wantTexts(t testing.TB, got, want []string) {
	t.Helper()
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestBoltReadsAnyStep(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		top := h.Topology()
		top.Builder().Bolt("both", describing(func(t tuple.Tuple) string {
			return fmt.Sprintf("%s:%s %v", t.Source().Operator, t.Stream(), t.Any(t.Len()-1))
		})).Parallel(2).Shuffle("in").GroupBy("middle", "SensorID").Fields("text")
		in := streamtest.In[int64](h, "in")
		middle := stream.Map(in.Stream(), "middle", func(i int64) reading { return nthReading(10 * i) })
		last := streamtest.Out(h, "last", stream.Map(middle, "sensor", reading.sensor))
		out := streamtest.Out(h, "out", stream.Read[string](top, "both"))
		in.Send(1, 2)
		h.Finish()
		if fused := top.Operators()[0]; len(fused) != 3 {
			t.Fatalf("the first operator has the steps %v", fused)
		}
		wantTexts(t, out.Values(), []string{"in: 1", "in: 2", "middle: 10", "middle: 20"})
		wantTexts(t, last.Values(), []string{"s0", "s0"})
	})
}

func TestWindowBetweenBolts(t *testing.T) {
	const n = 30
	counts := map[string]int{}
	for i := range int64(n) {
		counts[fmt.Sprint(nthReading(i).SensorID, " ", i/10*10)]++
	}
	var want []string
	for window, count := range counts {
		want = append(want, fmt.Sprint(window, " ", count))
	}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		top := h.Topology()
		b := top.Builder()
		readingsSpout(b, "readings", n)
		b.Bolt("relay", relay).Parallel(2).GroupBy("readings", "sensor_id").Fields("extra", "second", "sensor_id")
		timed := stream.AssignTime(stream.Read[reading](top, "relay"), "time", reading.time, 0)
		stream.Window(stream.KeyBy(timed, reading.sensor), stream.Tumbling(10*time.Second)).DropLate().Count("count")
		b.Bolt("print", describing(func(t tuple.Tuple) string {
			start := t.Field("Start").Time().Unix() - 1e9
			return fmt.Sprint(t.Field("Key").String(), " ", start, " ", t.Field("Value").Int())
		})).GroupBy("count", "Key").Fields("text")
		out := streamtest.Out(h, "out", stream.Read[string](top, "print"))
		h.Finish()
		wantTexts(t, out.Values(), want)
	})
}

func TestEventTimePassesThroughBolts(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		top := h.Topology()
		relayed := stream.Read[reading](top, "relay").TimeBy(reading.time)
		windows := stream.Window(stream.KeyBy(relayed, reading.sensor), stream.Tumbling(10*time.Second))
		counts := streamtest.Out(h, "out", windows.Count("count"))
		in := streamtest.In[reading](h, "in")
		stream.AssignTime(in.Stream(), "time", reading.time, 0)
		b := top.Builder()
		b.Bolt("relay", relay).Parallel(2).Shuffle("time").Fields("sensor_id", "second")
		b.Bolt("tardy", describing(func(t tuple.Tuple) string { return fmt.Sprint(t.Stream(), " ", t.Int(1)) })).
			Shuffle("count:late").Fields("text")
		late := streamtest.Out(h, "late", stream.Read[string](top, "tardy"))

		in.Send(reading{"a", 1}, reading{"a", 2}, reading{"a", 11}, reading{"a", 12})
		h.Settle()
		if got := counts.Values(); len(got) != 1 || got[0].Value != 2 {
			t.Errorf("before the end of the input the results are %v", got)
		}
		in.Send(reading{"a", 3})
		h.Finish()
		wantTexts(t, late.Values(), []string{"late 3"})
	})
}

// A bolt and a step must send equal keys to the same task.
func TestJoinOfSpouts(t *testing.T) {
	const n = 10
	var want []string
	for i := range n {
		want = append(want, fmt.Sprint(i, " ", i))
	}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		top := h.Topology()
		b := top.Builder()
		readingsSpout(b, "left", n)
		readingsSpout(b, "right", n).Parallel(2)
		left := stream.AssignTime(stream.Read[reading](top, "left"), "left-time", reading.time, 0)
		stream.AssignTime(stream.Read[reading](top, "right"), "right-time", reading.time, 0)
		b.Bolt("relay", relay).Shuffle("right-time").Fields("sensor_id", "second")
		right := stream.Read[reading](top, "relay").TimeBy(reading.time)
		join := stream.Join(stream.KeyBy(left, reading.sensor), stream.KeyBy(right, reading.sensor),
			stream.Between(0, time.Second))
		join.DropLate().Inner("join").Parallel(3)
		b.Bolt("print", describing(func(t tuple.Tuple) string {
			var l, r reading
			_, _ = t.Decode(0, &l), t.Decode(1, &r) // an error stays with the tuple
			return fmt.Sprint(l.Second, " ", r.Second)
		})).Shuffle("join").Fields("text")
		out := streamtest.Out(h, "out", stream.Read[string](top, "print"))
		h.Finish()
		wantTexts(t, out.Values(), want)
	})
}

// An upsert is a sink with the key SensorID, typed and as a bolt. It notes the values that each of its writers gets.
type upsert struct{ got *[][]reading }

func (upsert) NewKey() func([]byte, reading) []byte {
	return func(dst []byte, r reading) []byte { return append(dst, r.SensorID...) }
}

func (u upsert) New() stream.Writer[reading] { return u.writer() }

func (u upsert) writer() *upserter {
	*u.got = append(*u.got, nil)
	return &upserter{u, len(*u.got) - 1}
}

type upserter struct {
	upsert
	index int
}

func (w *upserter) Write(_ context.Context, r reading) error {
	(*w.got)[w.index] = append((*w.got)[w.index], r)
	return nil
}

func (w *upserter) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return w.Write(ctx, reading{t.String(2), t.Int(1)})
}

func (*upserter) TupleKeys() bridge.NewKey {
	return func() func([]byte, tuple.Tuple) []byte {
		return func(dst []byte, t tuple.Tuple) []byte { return append(dst, t.Bytes(2)...) }
	}
}

func TestKeyedSinkBehindBoltGetsEachKeyInOrder(t *testing.T) {
	const n = 200
	sinkBolt := func(b *topology.Builder, u upsert) *topology.Node {
		return b.Bolt("out", func() bolt.Bolt { return u.writer() }).Parallel(3)
	}
	for name, declare := range map[string]func(*topology.Builder, upsert){
		"typed": func(b *topology.Builder, u upsert) {
			stream.To(stream.Read[reading](stream.Of(b), "relay"), "out", u).Parallel(3)
		},
		"behind a Map": func(b *topology.Builder, u upsert) {
			stream.To(stream.Map(stream.Read[reading](stream.Of(b), "relay"), "map", same), "out", u).Parallel(3)
		},
		"Shuffle":        func(b *topology.Builder, u upsert) { sinkBolt(b, u).Shuffle("relay") },
		"LocalOrShuffle": func(b *topology.Builder, u upsert) { sinkBolt(b, u).LocalOrShuffle("relay") },
		"PartialKey":     func(b *topology.Builder, u upsert) { sinkBolt(b, u).PartialKey("relay", "sensor_id") },
	} {
		t.Run(name, func(t *testing.T) {
			b, u := topology.New("t"), upsert{new([][]reading)}
			readingsSpout(b, "readings", n)
			b.Bolt("relay", relay).Parallel(2).GroupBy("readings", "sensor_id").Fields("extra", "second", "sensor_id")
			declare(b, u)
			streamtest.Of(t, b).Finish()
			writers, last, all := map[string]int{}, map[string]int64{}, 0
			for i, got := range *u.got {
				for _, r := range got {
					if before, seen := writers[r.SensorID]; seen && (before != i || last[r.SensorID] >= r.Second) {
						t.Fatalf("%v came to writer %d, after %d came to writer %d", r, i, last[r.SensorID], before)
					}
					writers[r.SensorID], last[r.SensorID] = i, r.Second
					all++
				}
			}
			if used := slices.Compact(slices.Sorted(maps.Values(writers))); all != n || len(used) < 2 {
				t.Errorf("%d of %d values came to the writers %v", all, n, used)
			}
		})
	}
}

func TestReadOfAWrongType(t *testing.T) {
	declare := func(h *streamtest.Harness) stream.Stream[stream.Entry[string, int64]] {
		h.Topology().Builder().Spout("in", spout.Generate(3, func(i int64, out spout.Emitter) error {
			return out.Emit("a", []any{1, "two", 3}[i])
		})).Fields("sensor_id", "second")
		return stream.KeyBy(stream.Read[reading](h.Topology(), "in"), reading.sensor).Count("count").Parallel(2)
	}
	h := streamtest.New(t)
	declare(h)
	if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "field Second: want integer") {
		t.Errorf("the error is %v", err)
	}

	h = streamtest.New(t)
	out := streamtest.Out(h, "out", declare(h).Drop())
	h.Finish()
	if got := fmt.Sprint(out.Values(), h.Dropped()); got != "[{a 2}] 1" {
		t.Errorf("the results and the number of dropped tuples are %s", got)
	}
}

func TestBridgeErrors(t *testing.T) {
	numbers := func(top *stream.Topology) stream.Stream[int64] {
		return stream.From(top, "numbers", stream.Generate(0, same[int64]))
	}
	window := func(s stream.Stream[reading]) {
		keyed := stream.KeyBy(s.TimeBy(reading.time), reading.sensor)
		stream.Window(keyed, stream.Tumbling(time.Hour)).DropLate().Count("count")
	}
	for want, declare := range map[string]func(*topology.Builder, *stream.Topology){
		"extra, second, sensor_id, and none for Place": func(_ *topology.Builder, top *stream.Topology) {
			stream.Read[struct{ Second, Place int }](top, "in")
		},
		"and none for value":  func(_ *topology.Builder, top *stream.Topology) { stream.Read[int](top, "in") },
		"no spout or bolt of": func(_ *topology.Builder, top *stream.Topology) { stream.Read[reading](top, "typo") },
		"no such stream":      func(_ *topology.Builder, top *stream.Topology) { stream.Read[reading](top, "in:typo") },
		"which is a step": func(_ *topology.Builder, top *stream.Topology) {
			numbers(top)
			stream.Read[int64](top, "numbers")
		},
		`call it on the spout or bolt "in"`: func(_ *topology.Builder, top *stream.Topology) {
			stream.Read[reading](top, "in").Parallel(2)
		},
		"there are numbers, in, x": func(b *topology.Builder, top *stream.Topology) {
			numbers(top)
			b.Bolt("x", relay).Shuffle("typo")
		},
		"no such field to group by: it has value": func(b *topology.Builder, top *stream.Topology) {
			numbers(top)
			b.Bolt("x", relay).GroupBy("numbers", "n")
		},
		"a step chooses no task": func(b *topology.Builder, top *stream.Topology) {
			numbers(top)
			b.Bolt("x", relay).Direct("numbers")
		},
		"a sink emits nothing": func(b *topology.Builder, top *stream.Topology) {
			stream.ForEach(numbers(top), "out", ignore)
			b.Bolt("x", relay).Shuffle("out")
		},
		"also as a spout or a bolt": func(_ *topology.Builder, top *stream.Topology) {
			stream.Map(numbers(top), "in", same)
		},
		"reads its own output": func(b *topology.Builder, top *stream.Topology) {
			stream.Map(stream.Read[int](top, "x"), "map", same)
			b.Bolt("x", relay).Shuffle("in").Shuffle("map").Fields("n")
		},
		`reads a stream of "in" twice`: func(_ *topology.Builder, top *stream.Topology) {
			in := stream.Read[reading](top, "in")
			stream.Map(stream.Merge(in, in.Broadcast()), "map", same)
		},
		`call AssignTime between it and step "in"`: func(_ *topology.Builder, top *stream.Topology) {
			window(stream.Read[reading](top, "in"))
		},
		`call AssignTime between it and "in"`: func(b *topology.Builder, top *stream.Topology) {
			window(stream.Read[reading](top, "x"))
			b.Bolt("x", relay).Shuffle("in").Fields("sensor_id", "second")
		},
		"CloseIdle: event time does not reach the step": func(b *topology.Builder, top *stream.Topology) {
			stream.AssignTime(stream.Map(numbers(top), "map", nthReading), "time", reading.time, 0)
			b.Bolt("x", relay).Shuffle("time").All("in").Fields("sensor_id", "second")
			take := func(*struct{}, *stream.Context, reading, func(int)) error { return nil }
			read := stream.KeyBy(stream.Read[reading](top, "x"), reading.sensor)
			stream.Process("process", func() *struct{} { return new(struct{}) }, stream.OnKeyed(read, take)).CloseIdle()
		},
		`source "numbers" never ends`: func(b *topology.Builder, top *stream.Topology) {
			numbers(top)
			b.Bolt("x", relay).Shuffle("numbers").Fields("n")
			stream.KeyBy(stream.Read[int](top, "x"), same).Count("count")
			b.Bolt("y", relay).Shuffle("count")
		},
		"a key may end on a stale value": func(_ *topology.Builder, top *stream.Topology) {
			widened := stream.Map(stream.Read[reading](top, "in"), "map", same).Parallel(2)
			stream.To(widened, "out", upsert{new([][]reading)})
		},
	} {
		b := topology.New("t")
		readingsSpout(b, "in", 1)
		declare(b, stream.Of(b))
		plan, err := b.Build()
		if err == nil {
			err = plan.Refusal()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("got %v\nwant one error with %s", err, want)
		}
	}
}

func TestRescaleKeepsStepsBoltsAndSettings(t *testing.T) {
	b := topology.New("t").Standby()
	readingsSpout(b, "in", 1)
	stream.Map(stream.Map(stream.Read[reading](stream.Of(b), "in"), "a", same), "b", same)
	b.Bolt("out", relay).Shuffle("b")
	for want, rescaled := range map[string]*topology.Builder{
		"a*1 in*1 out*1":     b,
		"a*3 in*3 out*2":     b.Override(map[string]int{"in": 3, "out": 2}),
		"a*3 b*2 in*3 out*1": b.Rescale(map[string]int{"in": 3}).Rescale(map[string]int{"b": 2}),
	} {
		plan, err := rescaled.Build()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, o := range plan.Operators {
			got = append(got, fmt.Sprint(o.Name, "*", o.Parallel))
			if !o.Standby {
				t.Errorf("%s has no standbys", o.Name)
			}
		}
		wantTexts(t, got, strings.Fields(want))
	}
}
