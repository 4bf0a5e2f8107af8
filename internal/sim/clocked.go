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
	st, s := k.keyed(name, windowValue, tasks, in)
	st.arrives = true
	st.fold = func(msgid.Alias) stepFold {
		return &clockedFold{timedFold: of.fold(st).(timedFold), now: none}
	}
	sums := stream.AggregateWindow(stream.Window(stream.KeyBy(s.ByProcessingTime(), shortKey), of.windows), name, aggregatedRunning).Parallel(tasks)
	return k.resultItems(st, sums)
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
	blind bool // the step does not ask for the time of a value
}

func (f *clockedFold) take(v value, d *draws, emit func(*stepOutput, value)) {
	if f.now == none && !f.blind { // a value that comes before the first tick reads the clock
		f.tick(int64(d.chance().now()), d, emit)
	}
	v.came = f.now
	f.timedFold.take(v, d, emit)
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
	st, s := k.keyed(name, entryValue, tasks, in)
	st.fold = func(msgid.Alias) stepFold {
		return &expiryFold{step: st, after: int64(after), clocked: clocked, now: none}
	}
	if clocked {
		s = s.ByProcessingTime()
	} else {
		s = s.TimeBy(itemTime)
	}
	sums := stream.Aggregate(stream.KeyBy(s, shortKey).ExpireAfter(after), name, func(acc *uint64, v item) { *acc = aggregated(*acc, v) }).Parallel(tasks)
	return k.entryItems(st, sums)
}

// entryItems adds a step that makes items of the entries that another one emits.
func (k *typed) entryItems(st *step, sums stream.Stream[stream.Entry[string, uint64]]) flow {
	if k.isolate() {
		sums.Isolate()
	}
	made := k.mapper(st.name+"_items", itemValue, []reading{{from: st.main}}, func(v value) item { return itemOf(v.key, v.n) })
	return k.flowOf(made, stream.Map(sums, made.name, func(e stream.Entry[string, uint64]) item { return itemOf(e.Key, e.Value) }))
}

// An expiryFold keeps the sums of its keys in the order in which they began. By event time it adds the values when
// watermarks have passed them, in the order of their times and then of their channels.
type expiryFold struct {
	stateless
	step    *step
	after   int64
	clocked bool
	now     int64
	keys    []expiring
	held    []value
}

type expiring struct {
	value
	first, last int64
}

func (f *expiryFold) take(v value, d *draws, emit func(*stepOutput, value)) {
	if v.at = itemTime(v.item).UnixNano(); f.clocked {
		f.now = max(f.now, int64(d.chance().now()))
		v.at = f.now
	}
	if v.at < f.now || f.clocked {
		f.add(v, emit)
	} else {
		f.held = append(f.held, v)
	}
}

func (f *expiryFold) add(v value, emit func(*stepOutput, value)) {
	key := shortKey(v.item)
	i := slices.IndexFunc(f.keys, func(e expiring) bool { return e.key == key })
	if i >= 0 && v.at <= f.keys[i].first-f.after {
		emit(f.step.main, value{key: key, n: aggregated(0, v.item)})
		return
	}
	if i >= 0 && v.at >= f.keys[i].last+f.after {
		emit(f.step.main, f.keys[i].value)
		f.keys, i = slices.Delete(f.keys, i, i+1), -1
	}
	if i < 0 {
		i = len(f.keys)
		f.keys = append(f.keys, expiring{value{key: key}, v.at, v.at})
	}
	e := &f.keys[i]
	e.n, e.first, e.last = aggregated(e.n, v.item), min(e.first, v.at), max(e.last, v.at)
}

func (f *expiryFold) tick(now int64, _ *draws, emit func(*stepOutput, value)) {
	if f.clocked {
		f.now = max(f.now, now)
		f.expire(now, emit)
	}
}

func (f *expiryFold) watermark(now int64, emit func(*stepOutput, value)) {
	if f.clocked {
		return
	}
	f.now = max(f.now, now)
	slices.SortStableFunc(f.held, func(a, b value) int { return cmp.Or(cmp.Compare(a.at, b.at), a.channel-b.channel) })
	for ; len(f.held) > 0 && f.held[0].at < f.now; f.held = f.held[1:] {
		f.expire(f.held[0].at, emit)
		f.add(f.held[0], emit)
	}
	if now != ended {
		f.expire(now, emit)
	}
}

// expire emits the keys whose time is over, in the order of their last values.
func (f *expiryFold) expire(now int64, emit func(*stepOutput, value)) {
	for _, e := range takeDue(&f.keys, now, func(e expiring) int64 { return e.last + f.after }) {
		emit(f.step.main, e.value)
	}
}

func (f *expiryFold) finish(_ *draws, emit func(*stepOutput, value)) {
	for _, e := range f.keys {
		emit(f.step.main, e.value)
	}
}
