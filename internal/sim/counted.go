package sim

import (
	"slices"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// countedShapes are those with count windows.
var countedShapes = []Shape{
	{Name: "count_windows", About: "typed: windows of a number of values, tumbling and sliding, and such windows of their results", typed: func(k *typed) {
		b := k.lastOf("b", 2, k.merge(k.from("a", 2), k.from("c", 1)))
		k.to("y", transactional, b)
		k.to("z", sink, k.lastOf("d", 1, b))
	}},
}

// lastOf adds an aggregation by a short key and by count windows that the seed draws, and a step that makes items of its results.
func (k *typed) lastOf(name string, tasks int, in flow) flow {
	size := 1 + k.rand.IntN(6)
	every := 1 + k.rand.IntN(size)
	st, s := k.keyed(name, entryValue, tasks, in)
	st.fold = func(msgid.Alias) stepFold {
		return &lastFold{step: st, size: size, every: every, values: map[string][]item{}}
	}
	return k.entryItems(st, stream.AggregateLast(stream.KeyBy(s, shortKey), name, size, every, aggregatedRunning).Parallel(tasks))
}

func aggregatedAll(all []item) (sum uint64) {
	for _, v := range all {
		sum = aggregated(sum, v)
	}
	return sum
}

// A lastFold is the fold of count windows. It keeps all values, and has no slices.
type lastFold struct {
	stateless
	step        *step
	size, every int
	values      map[string][]item
	open        []string // the keys with a window, in the order in which they got it
}

func (f *lastFold) take(v value, _ *draws, emit func(*stepOutput, value)) {
	key := shortKey(v.item)
	if !slices.Contains(f.open, key) {
		f.open = append(f.open, key)
	}
	f.values[key] = append(f.values[key], v.item)
	if n := len(f.values[key]); n%f.every == 0 {
		f.emit(key, n, emit)
		f.open = slices.DeleteFunc(f.open, func(open string) bool { return open == key && f.size == f.every })
	}
}

// emit emits the window that ends with a key's value of some number.
func (f *lastFold) emit(key string, end int, emit func(*stepOutput, value)) {
	emit(f.step.main, value{key: key, n: aggregatedAll(f.values[key][max(0, end-f.size):])})
}

func (f *lastFold) finish(_ *draws, emit func(*stepOutput, value)) {
	for _, key := range f.open {
		if n := len(f.values[key]); n%f.every > 0 {
			f.emit(key, n-n%f.every+f.every, emit)
		}
	}
}
