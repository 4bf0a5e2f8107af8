package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// Event time of typed shapes: a root is one of many of its source, which happened one after another.
const (
	itemEvery  = 40 * time.Millisecond
	itemLate   = 100 * time.Millisecond
	itemWindow = 250 * time.Millisecond
)

// itemTime returns when an item happened. Of a source's items some come as late as was declared, and some later. The root of an item that was made
// of a result ends with the time of that.
func itemTime(v item) time.Time {
	if i := strings.LastIndexByte(v.Root, '@'); i >= 0 {
		at, _ := strconv.ParseInt(v.Root[i+1:], 10, 64)
		return time.Unix(0, at)
	}
	n, _ := strconv.Atoi(v.Root[strings.LastIndexByte(v.Root, '.')+1:])
	h := hashOf(v.Root)
	at := time.Duration(n)*itemEvery - time.Duration(h%100)*time.Millisecond
	if h%11 == 0 {
		at -= 2 * itemWindow
	}
	return time.Unix(0, int64(at))
}

// clock adds a step that assigns event time.
func (k *typed) clock(name string, in flow) flow {
	in = in.through()
	st := k.reader(name, itemValue, in)
	st.assigns = true
	st.fold = func(msgid.Alias) stepFold { return &clockFold{step: st, last: none, first: none} }
	return k.flowOf(st, stream.AssignTime(in.read(), name, itemTime, itemLate))
}

// A clockFold emits a watermark when a value is the first to reach another 100 ms, less what may come late.
type clockFold struct {
	stateless
	step    *step
	first   int64 // the time of the first value, which no other confirms
	last    int64
	advance func(at int64)
}

func (f *clockFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	at := itemTime(v.item).Add(-itemLate).UnixNano()
	emit(f.step.main, v)
	if f.first == none {
		f.first = at
		return
	}
	if f.last == none {
		at = max(at, f.first)
	}
	if mark := floor(at, 100*time.Millisecond); mark > f.last {
		f.last = mark
		f.advance(mark)
	}
}

// floor returns the last multiple of size that is not after at.
func floor(at int64, size time.Duration) int64 {
	part := at % int64(size)
	if part < 0 {
		part += int64(size)
	}
	return at - part
}

// A division is a kind of windows, and their fold.
type division struct {
	windows stream.Windows
	fold    func(st *step) stepFold
}

var tumbling = division{stream.Tumbling(itemWindow), func(st *step) stepFold { return &windowFold{step: st, closed: none} }}

func hopping(size, every time.Duration) division {
	return division{stream.Hopping(size, every), func(st *step) stepFold {
		return &hoppingFold{step: st, size: int64(size), every: every, now: none, next: none}
	}}
}

func sessions(gap time.Duration) division {
	return division{stream.Sessions(gap), func(st *step) stepFold {
		return &sessionFold{step: st, gap: int64(gap), now: none, closed: map[string]int64{}}
	}}
}

// hops and gaps are the windows that a seed has: with slices of one length and of two, few of them and many.
var (
	hops = []division{
		hopping(2*itemWindow, itemWindow), hopping(itemWindow, 100*time.Millisecond), hopping(600*time.Millisecond, 70*time.Millisecond),
	}
	gaps = []division{sessions(60 * time.Millisecond), sessions(itemWindow), sessions(700 * time.Millisecond)}
)

func (k *typed) one(of []division) division { return of[k.rand.IntN(len(of))] }

// A running is an accumulator that tells in which order the values came, also when it was merged of others.
type running struct{ Sum, Count uint64 }

var aggregatedRunning = stream.Aggregation[item, running, uint64]{
	Add: func(acc *running, v item) { acc.Sum, acc.Count = aggregated(acc.Sum, v), acc.Count+1 },
	Merge: func(into, from *running) {
		for range from.Count {
			into.Sum *= 31
		}
		into.Sum, into.Count = into.Sum+from.Sum, into.Count+from.Count
	},
	Result: func(acc *running) uint64 { return acc.Sum },
}

// windows adds an aggregation by a short key and by windows, and a step that makes items of its results. Late is the items that
// came when their window was closed.
func (k *typed) windows(name string, tasks int, of division, in flow) (results, late flow) {
	st, s := k.keyed(name, windowValue, tasks, in)
	st.fold = func(msgid.Alias) stepFold { return of.fold(st) }
	windows := stream.Window(stream.KeyBy(s.TimeBy(itemTime), shortKey), of.windows)
	if st.closes = k.w.scenario.idleAfter() > 0 && k.w.scenario.Seed/2%2 == 0; st.closes {
		windows = windows.CloseIdle()
	}
	sums := stream.AggregateWindow(windows, name, aggregatedRunning).Parallel(tasks)
	return k.resultItems(st, sums), flow{k: k, s: stream.Late[item](sums), outs: []*stepOutput{st.side("late", itemValue)}}
}

// resultItems adds a step that makes items of the results of windows.
func (k *typed) resultItems(st *step, sums stream.Stream[stream.Result[string, uint64]]) flow {
	if k.isolate() {
		sums.Isolate()
	}
	made := k.mapper(st.name+"_items", itemValue, []reading{{from: st.main}}, func(v value) item { return resulted(v.key, v.start, v.end, v.n) })
	return k.flowOf(made, stream.Map(sums, made.name, func(r stream.Result[string, uint64]) item {
		return resulted(r.Key, r.Start.UnixNano(), r.End.UnixNano(), r.Value)
	}))
}

// resulted makes an item of a result. It happened at the end of the window.
func resulted(key string, start, end int64, n uint64) item {
	return itemOf(fmt.Sprintf("%s/%d@%d", key, start/int64(time.Millisecond), end-1), n)
}

// punctual reads a stream on which nothing may come: results that are late for the windows behind them.
func (k *typed) punctual(name string, in flow) {
	st := k.reader(name, itemValue, in)
	st.computes(func(v value, _ *draws, out func(item)) {
		if k.w.scenario.idleAfter() == 0 { // else a source that was idle may bring what is late by then
			k.w.violate("I1", "step %s: %s was emitted before its watermark, and came late", name, v.item.Root)
		}
		out(changed(v.item))
	})
	k.to(name+"_out", sink, k.flowOf(st, stream.Map(in.s, name, changed)))
}

// takeDue removes from a list what is due by now. It returns that by time, and else in its order.
func takeDue[T any](list *[]T, now int64, at func(T) int64) []T {
	due := slices.DeleteFunc(slices.Clone(*list), func(v T) bool { return at(v) > now })
	*list = slices.DeleteFunc(*list, func(v T) bool { return at(v) <= now })
	slices.SortStableFunc(due, func(a, b T) int { return cmp.Compare(at(a), at(b)) })
	return due
}

// A windowFold keeps the sums of its windows as a list.
type windowFold struct {
	stateless
	step   *step
	closed int64 // windows before it
	open   []*window
}

type window struct {
	value
	changed bool // since its last revision
}

func (f *windowFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	start, key := floor(itemTime(v.item).UnixNano(), itemWindow), shortKey(v.item)
	if start < f.closed {
		emit(f.step.sides[0], v)
		return
	}
	i := slices.IndexFunc(f.open, func(w *window) bool { return w.start == start && w.key == key })
	if i < 0 {
		i = len(f.open)
		f.open = append(f.open, &window{value: value{start: start, end: start + int64(itemWindow), key: key}})
	}
	f.open[i].n, f.open[i].changed = aggregated(f.open[i].n, v.item), true
}

func (f *windowFold) watermark(at int64, emit func(*stepOutput, value)) {
	f.closed = max(f.closed, floor(at, itemWindow))
	for _, w := range takeDue(&f.open, f.closed, func(w *window) int64 { return w.end }) {
		emit(f.step.main, w.value)
	}
}

func (f *windowFold) end() int64 {
	end := int64(none)
	for _, w := range f.open {
		end = max(end, w.end)
	}
	return end
}

// A timedItem is an item that a fold keeps.
type timedItem struct {
	item
	key    string
	at     int64
	paired bool // by a join
}

func timedOf(v value) timedItem {
	return timedItem{item: v.item, key: shortKey(v.item), at: cmp.Or(v.came, itemTime(v.item).UnixNano())}
}

// A hoppingFold keeps the items of its windows, and aggregates those of each window anew.
type hoppingFold struct {
	stateless
	step  *step
	size  int64
	every time.Duration
	now   int64
	next  int64 // no window that begins before is open
	keys  []string
	items []timedItem
}

func (f *hoppingFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	i := timedOf(v)
	if floor(i.at, f.every)+f.size <= f.now {
		emit(f.step.sides[0], v)
		return
	}
	if f.earliest(i.at)+f.size <= f.now { // it has missed some of its windows
		emit(f.step.sides[0], v)
	}
	if f.items = append(f.items, i); !slices.Contains(f.keys, i.key) {
		f.keys = append(f.keys, i.key)
	}
}

func (f *hoppingFold) end() int64 {
	end := int64(none)
	for _, i := range f.items {
		end = max(end, floor(i.at, f.every)+f.size)
	}
	return end
}

// earliest returns the beginning of the first window that holds a time.
func (f *hoppingFold) earliest(at int64) int64 { return floor(at-f.size, f.every) + int64(f.every) }

func (f *hoppingFold) watermark(now int64, emit func(*stepOutput, value)) {
	f.now = max(f.now, now) // after CloseIdle less may come
	for len(f.items) > 0 {
		first := slices.MinFunc(f.items, func(a, b timedItem) int { return cmp.Compare(a.at, b.at) })
		start := max(f.next, f.earliest(first.at))
		if start+f.size > now {
			break
		}
		f.close(start, emit)
		f.next = start + int64(f.every)
		f.items = slices.DeleteFunc(f.items, func(i timedItem) bool { return i.at < f.next })
		f.keys = slices.DeleteFunc(f.keys, func(key string) bool {
			return !slices.ContainsFunc(f.items, func(i timedItem) bool { return i.key == key })
		})
	}
	f.next = max(f.next, f.earliest(now))
}

// close emits the results of a window. Of its items come first those that are in earlier windows, too.
func (f *hoppingFold) close(start int64, emit func(*stepOutput, value)) {
	in := slices.DeleteFunc(slices.Clone(f.items), func(i timedItem) bool { return i.at < start || i.at >= start+f.size })
	slices.SortStableFunc(in, func(a, b timedItem) int {
		return cmp.Or(cmp.Compare(f.earliest(a.at), f.earliest(b.at)), cmp.Compare(floor(a.at, f.every), floor(b.at, f.every)))
	})
	for _, key := range f.keys {
		result, some := value{key: key, start: start, end: start + f.size}, false
		for _, i := range in {
			if i.key == key {
				result.n, some = aggregated(result.n, i.item), true
			}
		}
		if some {
			emit(f.step.main, result)
		}
	}
}

// A sessionFold keeps the items of its sessions.
type sessionFold struct {
	stateless
	step   *step
	gap    int64
	now    int64
	open   []session        // of equal ends the first is emitted first
	closed map[string]int64 // the end of each key's last closed session
}

type session struct {
	key         string
	start, last int64
	items       []item
}

func (f *sessionFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	i := timedOf(v)
	var of []int // the sessions of its key that it belongs to
	newest := -1 // of its key
	for n, s := range f.open {
		if s.key != i.key {
			continue
		}
		if newest < 0 || s.start > f.open[newest].start {
			newest = n
		}
		if i.at+f.gap > s.start && i.at < s.last+f.gap {
			of = append(of, n)
		}
	}
	slices.SortFunc(of, func(a, b int) int { return cmp.Compare(f.open[a].start, f.open[b].start) })
	end, known := f.closed[i.key]
	mayOverlap := !f.step.closes || i.at+f.gap <= f.now || known && i.at < end
	covered := len(of) > 0 && f.open[of[0]].start <= i.at
	own := session{key: i.key, start: i.at, last: i.at, items: []item{v.item}}
	switch {
	case i.at < f.now && mayOverlap && !covered:
		emit(f.step.sides[0], v)
	case len(of) == 0 && newest >= 0 && f.open[newest].start < i.at: // the newest one of a key has its place
		f.open[newest], own = own, f.open[newest]
		f.open = append(f.open, own)
	case len(of) == 0:
		f.open = append(f.open, own)
	default: // the later one of two takes the earlier one in
		s := &f.open[of[len(of)-1]]
		if len(of) == 2 {
			s.start, s.items = f.open[of[0]].start, slices.Concat(f.open[of[0]].items, s.items)
		}
		s.start, s.last, s.items = min(s.start, i.at), max(s.last, i.at), append(s.items, v.item)
		if len(of) == 2 {
			f.open = slices.Delete(f.open, of[0], of[0]+1)
		}
	}
}

func (f *sessionFold) end() int64 {
	end := int64(none)
	for _, s := range f.open {
		end = max(end, s.last+f.gap)
	}
	return end
}

func (f *sessionFold) watermark(now int64, emit func(*stepOutput, value)) {
	before := f.now
	f.now = max(f.now, now) // after CloseIdle less may come
	for _, s := range takeDue(&f.open, now, func(s session) int64 { return s.last + f.gap }) {
		result := value{key: s.key, start: s.start, end: s.last + f.gap, n: aggregatedAll(s.items)}
		f.closed[s.key] = result.end
		emit(f.step.main, result)
	}
	for key, end := range f.closed { // it is forgotten a gap later, unless the key has an open session then
		if before < end+f.gap && end+f.gap <= now && !slices.ContainsFunc(f.open, func(s session) bool { return s.key == key }) {
			delete(f.closed, key)
		}
	}
}
