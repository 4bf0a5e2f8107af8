package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// clockedShapes are those with steps that go by processing time.
var clockedShapes = []Shape{
	{Name: "clocked", About: "typed: windows of processing time, and windows of event time of their results", typed: func(k *typed) {
		b := k.arriving("b", 2, k.one(arrivals), k.merge(k.from("a", 2), k.from("c", 1)))
		d := k.process("d", ordered, b)
		k.to("y", transactional, d)
		k.to("z", sink, k.arriving("e", 1, k.one(arrivals), d))
	}},
	{Name: "forgetting", About: "typed: keys and timers that go by processing time, and keys that expire by event time", timed: true, typed: func(k *typed) {
		t := k.clock("t", k.from("a", 2))
		b := k.forgetting("b", 2, 30*time.Millisecond, true, k.merge(t, k.from("c", 1)))
		d := k.forgetting("d", 2, 2*itemWindow, false, t)
		k.to("x", sink, b)
		k.to("y", transactional, k.process("e", ordered, d, b))
		k.to("z", sink, k.alarms("f", 2, true, t))
	}},
}

// arrivals are the windows of processing time that a seed has.
var arrivals = []division{hopping(20*time.Millisecond, 20*time.Millisecond), hopping(50*time.Millisecond, 20*time.Millisecond), sessions(10 * time.Millisecond)}

// arriving adds an aggregation by a short key and by windows of processing time, and a step that makes items of its results.
func (k *typed) arriving(name string, tasks int, of division, in flow) flow {
	in = in.by(byShort).through()
	st := k.step(name, windowValue)
	st.tasks = tasks
	st.port(in.readings())
	st.fold = func(msgid.Alias) stepFold {
		return &clockedFold{timedFold: of.fold(st).(timedFold), now: none, reads: true}
	}
	sums := stream.AggregateWindow(stream.Window(stream.KeyBy(in.s.ByProcessingTime(), shortKey), of.windows), name, aggregatedRunning).Parallel(tasks)
	if k.isolate() {
		sums.Isolate()
	}
	made := k.itemsOf(name+"_items", st.main, resulted)
	return k.flowOf(made, stream.Map(sums, made.name, func(r stream.Result[string, uint64]) item {
		return resulted(r.Key, r.Start.UnixNano(), r.End.UnixNano(), r.Value)
	}))
}

// A timedFold is the fold of a step that goes by time.
type timedFold interface {
	stepFold
	watermark(at int64, emit func(*stepOutput, value))
}

// A clockedFold is the fold of a step that goes by processing time: that of its last tick.
type clockedFold struct {
	timedFold
	now   int64
	reads bool // the clock, for a value that comes before the first tick
}

func (f *clockedFold) take(v value, d *draws, emit func(*stepOutput, value)) error {
	if f.now == none && f.reads {
		f.tick(int64(d.chance().now()), d, emit)
	}
	v.came = f.now
	return f.timedFold.take(v, d, emit)
}

func (f *clockedFold) tick(now int64, _ *draws, emit func(*stepOutput, value)) {
	f.now = max(f.now, now) // the clock may be set back
	f.timedFold.watermark(now, emit)
}

func (f *clockedFold) watermark(at int64, emit func(*stepOutput, value)) {
	if at == ended {
		f.timedFold.watermark(at, emit)
	}
}

// forgetting adds an aggregation by a short key whose keys expire, by processing time or by event time, and a step that makes items of its results.
func (k *typed) forgetting(name string, tasks int, after time.Duration, clocked bool, in flow) flow {
	in = in.by(byShort).through()
	st := k.step(name, entryValue)
	st.tasks = tasks
	st.port(in.readings())
	st.fold = func(msgid.Alias) stepFold {
		f := &expiryFold{step: st, after: int64(after), now: none}
		if clocked {
			return &clockedFold{timedFold: f, now: none}
		}
		return f
	}
	if clocked {
		in.s = in.s.ByProcessingTime()
	}
	sums := stream.Aggregate(stream.KeyBy(in.s, shortKey).ExpireAfter(after), name, func(acc *uint64, v item) { *acc = aggregated(*acc, v) }).Parallel(tasks)
	return k.entryItems(st, sums)
}

// entryItems adds a step that makes items of the entries that another one emits.
func (k *typed) entryItems(st *step, sums stream.Stream[stream.Entry[string, uint64]]) flow {
	if k.isolate() {
		sums.Isolate()
	}
	made := k.step(st.name+"_items", itemValue)
	made.port([]reading{{from: st.main}})
	made.fold = func(msgid.Alias) stepFold {
		return mapFold{step: made, of: func(v value) value { return value{item: itemOf(v.key, v.n)} }}
	}
	return k.flowOf(made, stream.Map(sums, made.name, func(e stream.Entry[string, uint64]) item { return itemOf(e.Key, e.Value) }))
}

// An expiryFold keeps the sums of its keys in the order in which they came.
type expiryFold struct {
	stateless
	step  *step
	after int64
	now   int64
	keys  []expiring
}

type expiring struct {
	value
	written int64
}

func (f *expiryFold) take(v value, _ *draws, _ func(*stepOutput, value)) error {
	key := shortKey(v.item)
	i := slices.IndexFunc(f.keys, func(e expiring) bool { return e.key == key })
	if i < 0 {
		i = len(f.keys)
		f.keys = append(f.keys, expiring{value: value{key: key}})
	}
	f.keys[i].n, f.keys[i].written = aggregated(f.keys[i].n, v.item), f.now
	return nil
}

// watermark emits the keys that expire, those first that were written first.
func (f *expiryFold) watermark(now int64, emit func(*stepOutput, value)) {
	if now <= f.now || now == ended {
		return
	}
	f.now = now
	for i := range f.keys {
		if f.keys[i].written == none {
			f.keys[i].written = now
		}
	}
	over := slices.Clone(f.keys)
	slices.SortStableFunc(over, func(a, b expiring) int { return cmp.Compare(a.written, b.written) })
	f.keys = slices.DeleteFunc(f.keys, func(e expiring) bool { return e.written+f.after <= now })
	for _, e := range over {
		if e.written+f.after <= now {
			emit(f.step.main, e.value)
		}
	}
}

func (f *expiryFold) finish(_ *draws, emit func(*stepOutput, value)) {
	for _, e := range f.keys {
		emit(f.step.main, e.value)
	}
}
