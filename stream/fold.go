package stream

import (
	"cmp"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/combine"
	"github.com/askback/askback/internal/operator/fold"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

// Running has Count, Reduce or Aggregate emit the new result of a key after each of its values, and nothing more when
// the input ends. It excludes Every and Combine, which make one result of many values.
//
//	totals := stream.KeyBy(payments, account).Running().Count("count")
//
// With ExpireAfter a result comes when its value has waited for event time, and a key that expires emits nothing. A late
// value that is a result of its own is followed by the open result of its key, so that this stays the last.
//
// A step that takes over the state of one without Running first emits the result of each key in it.
func (k Keyed[K, T]) Running() Keyed[K, T] {
	k.g.running = true
	return k
}

// Every sets an interval of at least a millisecond at which the aggregation of the stream emits the results that have
// changed since the last one. All results are emitted when the input has ended.
func (k Keyed[K, T]) Every(interval time.Duration) Keyed[K, T] {
	k.g.setEvery(interval)
	return k
}

func (g *grouped) setEvery(interval time.Duration) {
	if interval < time.Millisecond {
		g.t.reject("", "Every(%v): take at least 1ms", interval)
		return
	}
	g.every = interval
}

// ExpireAfter forgets a key of Count, Reduce or Aggregate that has had no value for d of event time, at least a
// millisecond. Its result is emitted then, and a value that is d or more after the key's last one begins anew. So the
// state holds the keys of that time, and not all that there ever were.
//
// The results are those of the values sorted by time, however far one source is read ahead of another: a value waits
// until event time has reached it. With Every, where one chain of single tasks leads from one source to the step, the
// function gets a value as it comes, unless one that comes later could put it into another result.
//
// No late value is lost. It joins the open result of its key, or begins one. If it is d or more before that result, it
// is a result of its own.
//
// The stream must know when its values happened; see AssignTime and TimeBy. With ByProcessingTime the time of a value
// is that of its arrival.
func (k Keyed[K, T]) ExpireAfter(d time.Duration) Keyed[K, T] {
	k.g.setExpire(d)
	k.g.read = readTime[T]
	return k
}

// An Entry is a key with its value.
type Entry[K, V any] struct {
	Key   K
	Value V
}

// Count counts the values of each key. It emits the totals when its input has ended, in the order in which the keys came
// first; with Every it emits changed totals meanwhile. With Running it emits a total for each value instead.
// A job is refused if a sink other than ForEach would wait for the end of a source that never ends.
func (k Keyed[K, T]) Count(name string) Stream[Entry[K, int64]] {
	return streamOf[Entry[K, int64]](k.g.fold(name, meaning.Count, fold.Count(), operator.TypeOf[T](), operator.TypeOf[Entry[K, int64]](), true))
}

// Reduce combines the values of each key: f is given the result so far and the next value; the first value is the first
// result. See Count for when results are emitted.
func Reduce[K, T any](k Keyed[K, T], name string, f func(sum, v T) T) Stream[Entry[K, T]] {
	add := func(sum *reduced[T], v *T) {
		if !sum.Some {
			sum.Some, sum.Value = true, *v
			return
		}
		sum.Value = f(sum.Value, *v)
	}
	spec := fold.Reduce(operator.TypeOf[reduced[T]](), operator.TypeOf[T](), operator.Untyped(add))
	return streamOf[Entry[K, T]](k.g.fold(name, meaning.Reduce, spec, operator.TypeOf[T](), operator.TypeOf[Entry[K, T]](), f != nil).keeping(spec.States, false))
}

// reduced is the state of a reduction.
type reduced[T any] struct {
	Some  bool
	Value T
}

// Aggregate folds the values of each key into an accumulator of type A, which begins as its zero value. Add must be
// deterministic. A must be a type that package state can store. If it holds []byte, those of v are copies, which add may
// keep. See Count for when results are emitted.
func Aggregate[K, T, A any](k Keyed[K, T], name string, add func(acc *A, v T)) Stream[Entry[K, A]] {
	spec := fold.Aggregate(add)
	return streamOf[Entry[K, A]](k.g.fold(name, meaning.Aggregate, spec, operator.TypeOf[T](), operator.TypeOf[Entry[K, A]](), add != nil).keeping(spec.States, false))
}

func (g *grouped) setExpire(d time.Duration) {
	t, p := declared(g.t, "ExpireAfter"), g.port(nil)
	if d < time.Millisecond || d > timeline.MaxSpan {
		t.reject("", "ExpireAfter(%v): take 1ms to %v", d, timeline.MaxSpan)
	} else if from := untimed(p); from != "" && !p.clocked() {
		t.reject("", "ExpireAfter(%v): keys expire by event time, which does not reach the step: call AssignTime between it and step %s, "+
			"or ByProcessingTime on the stream to go by the time of the machine", d, from)
	}
	g.expire = d
}

// fold adds the step that takes values and emits entries. Has tells that its function is not nil.
func (g grouped) fold(name string, kind meaning.Kind, f fold.Spec, values, entries *operator.Type, has bool) *output {
	declared(g.t, name)
	f.Key, f.Values, f.Entries, f.Changes = g.route, values, entries, g.every > 0
	if f.Running = g.running; g.running && (g.every > 0 || g.combine) {
		g.t.reject(name, "Running emits a result for each value, and Every and Combine make one result of many: leave out Running, or these")
	}
	switch {
	case !g.combine || !has:
	case f.Join == nil:
		g.t.reject(name, "Combine has no function that joins two accumulators of Aggregate: use Count or Reduce, or leave it out")
	default:
		if g.expire > 0 {
			g.t.reject(name, "Combine holds values of frequent keys back, and ExpireAfter would take these for silent: leave out one of the two")
		}
		first, form := f, combine.PartialOf(f.Results, false)
		n, parts := g.combining(name, values, form)
		n.tick = g.every
		n.make = func(x site) *operator.Part { return fold.Combine(x.Host, first, form, x.push(parts).At) }
		f, values = f.Combined(form), form.Type
		f.Key = g.route
	}
	n := g.t.add(name, step, g.port(values))
	n.keeps, n.tick, n.timed = true, g.every, g.expire > 0
	n.state = meaning.Step{Kind: kind, Changes: g.every > 0, Expires: g.expire > 0, Running: g.running}
	if g.expire > 0 && g.port(nil).clocked() {
		n.goByClock(cmp.Or(g.every, hundredth(g.expire)))
	}
	n.needs(has)
	out := n.output(entries)
	n.make = func(x site) *operator.Part {
		f := f
		f.Fused = len(x.chain.calls[out]) > 0
		if g.expire == 0 {
			return fold.New(x.Host, f, x.push(out).At)
		}
		in, how := x.ordered(g.read), fold.Expiry{After: g.expire, Bound: trustOf(n).Bound(), Panics: n.panics, Tick: n.tick}
		how.HasAll = in.Sequential && x.chain.parallel == 1 && n.ports[0].edges[0].from.node.assigns
		return fold.Expiring(x.Host, f, in, how, x.push(out).At)
	}
	return out
}
