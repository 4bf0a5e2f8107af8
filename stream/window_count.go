package stream

import (
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
)

// AggregateLast aggregates the values of each key in count windows: after every so many values of a key it emits the result of the
// last size, or of all if there are fewer. If every is size the windows tumble; if it is less they slide, and agg needs Merge.
//
//	stream.AggregateLast(bySensor, "smooth", 10, 1, stream.Mean(Reading.Degrees)) // a moving average
//
// Values count in the order in which they arrive, for First and Last too: the stream needs no event time, and no value is late. When the
// input ends, a key with values that are in no result emits its next window as far as that is filled.
//
// A key keeps size ÷ gcd(size, every) accumulators, at most 10,000, and each result merges them. A tumbling window is removed with
// its result; a sliding one stays until the input ends.
func AggregateLast[K, T, A, R any](k Keyed[K, T], name string, size, every int, agg Aggregation[T, A, R]) Stream[Entry[K, R]] {
	agg = timedBy(agg, func(T) time.Time { return time.Time{} })
	agg.Result = resultOf(agg)
	n := k.g.countWindows(name, typeOf[T](), size, every, agg.Merge != nil)
	switch {
	case agg.problem != "":
		n.t.reject(name, "%s", agg.problem)
	case agg.Add == nil:
		n.t.reject(name, "Add of its aggregation is nil: give one")
	case agg.Result == nil:
		n.t.reject(name, "Result of its aggregation is nil, and %v is not %v: give one", reflect.TypeFor[A](), reflect.TypeFor[R]())
	}
	out := n.output(typeOf[Entry[K, R]]()).keeping(typeOf[A](), agg.copies)
	n.make = func(x *instance) []push {
		if k.g.route.err != nil {
			return refusing(x, n, k.g.route.err)
		}
		w := &countWindows[K, T, A, R]{Aggregation: agg, x: x, key: k.g.route.keyer(), next: byAddress[Entry[K, R]](x.push(out)),
			size: size, every: every, slice: int(gcd(int64(size), int64(every)))}
		p := x.part(n)
		p.prepare, p.finish = w.prepare, w.finish
		return []push{inPlace(w.take)}
	}
	return streamOf[Entry[K, R]](out)
}

// maxCountSlices bounds the accumulators of a key, which are one value of keyed state.
const maxCountSlices = 10_000

// countWindows adds the step of AggregateLast.
func (g *grouped) countWindows(name string, values *valueType, size, every int, merges bool) *node {
	n := declared(g.t, name).add(name, step, g.port(values))
	n.keeps, n.semantics = true, fmt.Sprintf("windows of %d values every %d", size, every)
	n.state = meaning.Step{Kind: meaning.LastValues, Values: size, Stride: every}
	switch {
	case size < 1:
		g.t.reject(name, "a window of %d values: take 1 or more", size)
	case every < 1 || every > size:
		g.t.reject(name, "a window of %d values after every %d: take 1 to %[1]d, so that each value is in a window", size, every)
	case int64(size)/gcd(int64(size), int64(every)) > maxCountSlices:
		g.t.reject(name, "a window of %d values after every %d has more than %d slices: take numbers with a greater common divisor", size, every, maxCountSlices)
	case every < size && !merges:
		g.t.reject(name, "its windows slide, and Merge of its aggregation is nil: give one")
	case g.combine || g.every > 0 || g.expire > 0:
		g.t.reject(name, "AggregateLast goes by the number of values: leave out Combine, Every and ExpireAfter")
	}
	return n
}

// countWindows are those of one task.
type countWindows[K, T, A, R any] struct {
	Aggregation[T, A, R]
	x                  *instance
	key                *keyer
	next               func(*Entry[K, R])
	size, every, slice int      // values
	open               *untyped // a countWindow for each key
	acc                A
	out                Entry[K, R]
}

// A countWindow is the next window of a key.
type countWindow[A any] struct {
	Fresh  int // values that are in no result
	Slices []A // oldest first
}

func (w *countWindows[K, T, A, R]) prepare(ctx bolt.Context) (err error) {
	if w.former != nil && w.x.rules.DistinctByEquality() {
		w.Aggregation = *w.former
	}
	w.open, err = openUntyped(ctx, "windows", reflect.TypeFor[countWindow[A]]())
	return err
}

func (w *countWindows[K, T, A, R]) take(v *T) {
	if w.x.err != nil {
		return
	}
	key := w.key.text(unsafe.Pointer(v))
	o := (*countWindow[A])(w.open.at(key))
	if o.Fresh%w.slice == 0 {
		o.Slices = append(o.Slices, *new(A))
	}
	w.Add(&o.Slices[len(o.Slices)-1], *v)
	if o.Fresh++; o.Fresh == w.every {
		w.emit(key, o)
	}
}

// emit emits the result of a window, and drops the slices that the next one does not have.
func (w *countWindows[K, T, A, R]) emit(key []byte, o *countWindow[A]) {
	if w.size == w.every {
		w.acc = o.Slices[0]
		w.open.Delete(unsafe.String(unsafe.SliceData(key), len(key)))
	} else {
		w.acc = *new(A)
		for i := range o.Slices {
			w.Merge(&w.acc, &o.Slices[i])
		}
		o.Fresh, o.Slices = 0, slices.Delete(o.Slices, 0, max(0, len(o.Slices)-(w.size-w.every)/w.slice))
	}
	if err := w.key.form.Decode(key, unsafe.Pointer(&w.out.Key)); err != nil {
		w.x.setErr(bolt.Permanent(err))
		return
	}
	w.out.Value = w.Result(&w.acc)
	w.next(&w.out)
}

func (w *countWindows[K, T, A, R]) finish() {
	for number, key, o := w.open.from(0); o != nil && w.x.err == nil; number, key, o = w.open.from(number + 1) {
		if text := []byte(key); (*countWindow[A])(o).Fresh > 0 {
			w.emit(text, (*countWindow[A])(w.open.at(text))) // at, since emit changes it
		}
	}
}
