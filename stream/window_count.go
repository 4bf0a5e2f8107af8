package stream

import (
	"fmt"
	"reflect"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/operator/window"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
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
	n := k.g.countWindows(name, operator.TypeOf[T](), size, every, agg.Merge != nil)
	n.aggregation = agg.name
	switch {
	case agg.problem != "":
		n.t.reject(name, "%s", agg.problem)
	case agg.Add == nil:
		n.t.reject(name, "Add of its aggregation is nil: give one")
	case agg.Result == nil:
		n.t.reject(name, "Result of its aggregation is nil, and %v is not %v: give one", reflect.TypeFor[A](), reflect.TypeFor[R]())
	}
	out := n.output(operator.TypeOf[Entry[K, R]]()).keeping(operator.TypeOf[A](), agg.copies)
	n.make = func(x site) *operator.Part {
		next, entry := operator.ByAddress[Entry[K, R]](x.push(out)), new(Entry[K, R])
		under := func(r rules.Rules) window.Last[T, A] {
			agg := agg.under(r)
			emit := func(key []byte, acc *A) {
				if err := k.g.route.Decode(key, operator.RefTo(&entry.Key)); err != nil {
					x.Fail(bolt.Permanent(err))
					return
				}
				entry.Value = agg.Result(acc)
				next(entry)
			}
			return window.Last[T, A]{
				Size: size, Every: every, Key: k.g.route, Add: agg.Add, Merge: agg.Merge, Emit: emit,
			}
		}
		of := under(rules.Latest)
		of.Under = under
		return window.Count(x.Host, of)
	}
	return streamOf[Entry[K, R]](out)
}

// maxCountSlices bounds the accumulators of a key, which are one value of keyed state.
const maxCountSlices = 10_000

// countWindows adds the step of AggregateLast.
func (g *grouped) countWindows(name string, values *operator.Type, size, every int, merges bool) *node {
	n := declared(g.t, name).add(name, step, g.port(values))
	n.keeps, n.semantics = true, fmt.Sprintf("windows of %d values every %d", size, every)
	n.state = meaning.Step{Kind: meaning.LastValues, Values: size, Stride: every}
	switch {
	case size < 1:
		g.t.reject(name, "a window of %d values: take 1 or more", size)
	case every < 1 || every > size:
		g.t.reject(name, "a window of %d values after every %d: take 1 to %[1]d, so that each value is in a window", size, every)
	case int64(size)/timeline.GCD(int64(size), int64(every)) > maxCountSlices:
		g.t.reject(name, "a window of %d values after every %d has more than %d slices: take numbers with a greater common divisor", size, every, maxCountSlices)
	case every < size && !merges:
		g.t.reject(name, "its windows slide, and Merge of its aggregation is nil: give one")
	case g.combine || g.every > 0 || g.expire > 0:
		g.t.reject(name, "AggregateLast goes by the number of values: leave out Combine, Every and ExpireAfter")
	}
	return n
}
