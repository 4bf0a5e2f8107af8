package stream

import (
	"context"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Lookup returns the stream of the answers that f gets from a service outside. Each task has many calls in flight, and emits
// the answers in the order of its input; watermarks keep their place. The step is Nondeterministic: answers are stored before
// they are released. A call may be repeated after a failure, so f is for reads.
//
// F is called by many goroutines at once. It may keep v, must not change it, and must return when its context ends: at the
// Timeout, or when the task is stopped.
//
// An error of f, and a timeout, is the value's. After the retries (Backoff, Stream.Retry) it fails the topology, unless the
// step declares Drop or DeadLetters. A call that panics is tried once more; the second panic fails the topology, unless the
// step declares IncludePanics. An error made by bolt.Outage is never the value's: the call is repeated for as long as the
// outage lasts, and the task reports a problem meanwhile.
func Lookup[T, U any](in Stream[T], name string, f func(ctx context.Context, v T) (U, error), options ...LookupOption) Stream[U] {
	return LookupBy(in, name, func(v T) T { return v }, f, func(_ T, answer U) U { return answer }, options...)
}

// LookupBy is Lookup for a service that is asked for a key of each value, such as the item of an order. Join makes the result
// of the value and the answer. So values with one key can share an answer; see Cache.
//
// Key and join have the duties of Map's function. Join must not change the answer.
func LookupBy[T, K, A, U any](in Stream[T], name string, key func(T) K, f func(ctx context.Context, key K) (A, error), join func(v T, answer A) U,
	options ...LookupOption,
) Stream[U] {
	n := in.t.reader(name, step, in.from, typeOf[T](), key != nil && f != nil && join != nil)
	out := n.computes(typeOf[U]())
	spec := n.looksUp(options)
	if spec.CacheSize > 0 && key != nil {
		spec.cacheBy(n, KeyBy(Stream[T]{t: n.t}, key).g.route)
	}
	n.make = func(x *instance) []push {
		next, detach := byValue[U](x.push(out)), typeOf[K]().detach()
		question := func(v unsafe.Pointer) func(context.Context) (any, error) {
			k := key(*(*T)(v))
			if detach != nil {
				detach(unsafe.Pointer(&k))
			}
			return func(ctx context.Context) (any, error) { return f(ctx, k) }
		}
		return spec.make(x, n, question, func(v unsafe.Pointer, answer any) {
			a, _ := answer.(A) // nil, if A is an interface
			next(join(*(*T)(v), a))
		})
	}
	return streamOf[U](out)
}

// A LookupOption is a setting of Lookup.
type LookupOption struct{ set func(*node, *lookupSpec) }

// maxInFlight bounds InFlight: each call in flight takes two goroutines.
const maxInFlight = 1 << 16

// InFlight sets how many calls each task of a Lookup has in flight, 1 to 65,536. The default is 64. While one call is slow, a task
// goes on with the values behind it, until 16 times that many wait for it.
func InFlight(calls int) LookupOption {
	return LookupOption{func(n *node, s *lookupSpec) {
		if calls < 1 || calls > maxInFlight {
			n.t.reject(n.name, "InFlight(%d): take 1 to %d", calls, maxInFlight)
		}
		s.InFlight = calls
	}}
}

// Timeout sets after how long the context of a Lookup's call ends, for each try. The default is 30 s. The try then fails with
// an error that is context.DeadlineExceeded, unless the function returns a bolt.Outage. A function that has not returned a
// second later is left behind; while 1,024 of these run, the step makes no call.
func Timeout(d time.Duration) LookupOption {
	return LookupOption{func(n *node, s *lookupSpec) {
		if d <= 0 {
			n.t.reject(n.name, "Timeout(%v): take more than 0", d)
		}
		s.Timeout = d
	}}
}

// Backoff tries a Lookup's call again that has failed, at most that many times, after pauses that double from first to
// longest. Other calls go on meanwhile. The default is not to try again. Stream.Retry repeats all these tries.
func Backoff(retries int, first, longest time.Duration) LookupOption {
	return LookupOption{func(n *node, s *lookupSpec) {
		if retries < 1 || first <= 0 || longest < first {
			n.t.reject(n.name, "Backoff(%d, %v, %v): take at least one retry, a first pause of more than 0, and a longest one that is no shorter", retries, first, longest)
		}
		s.Retries, s.First, s.Longest = min(retries, 1<<30), first, longest
	}}
}

// Cache gives each task a cache of up to size answers, each of which is used for the time ttl after it came. It goes by what the
// function is given, which must be a type that KeyBy takes: the key of LookupBy, or the whole value of Lookup. Equal keys also
// share a call that is under way, and its error; errors are not kept. A restarted task begins with an empty cache.
func Cache(size int, ttl time.Duration) LookupOption {
	return LookupOption{func(n *node, s *lookupSpec) {
		if size < 1 || ttl <= 0 {
			n.t.reject(n.name, "Cache(%d, %v): take a size of at least 1, and a time of more than 0", size, ttl)
		}
		s.CacheSize, s.CacheFor = size, ttl
	}}
}

func (s *lookupSpec) cacheBy(n *node, key *keying) {
	if s.key = key; key.err != nil {
		n.t.reject(n.name, "Cache goes by what the function is given: use LookupBy, with a key that the answer depends on: %v", key.err)
	}
}

// A lookupSpec is a Lookup as declared.
type lookupSpec struct {
	lookup.Settings
	key    *keying      // of the cache; nil: there is none
	strays atomic.Int64 // see lookup.New
}

// looksUp makes the step a Lookup.
func (n *node) looksUp(options []LookupOption) *lookupSpec {
	n.setNondeterministic()
	n.lookup = &lookupSpec{Settings: lookup.Settings{InFlight: 64, Timeout: 30 * time.Second}}
	for _, o := range options {
		if o.set != nil {
			o.set(n, n.lookup)
		}
	}
	n.semantics = n.lookup.Describe()
	return n.lookup
}

// declareRetry declares the retries of an operator's first step. Those of a Lookup are made by its calls, side by side.
func (n *node) declareRetry(op *topology.Node) {
	if n.retry != (topology.Retry{}) && n.lookup == nil {
		op.Retry(n.retry.Times, n.retry.Backoff)
	}
}

// A lookingUp is a Lookup in one task. Each tuple is decoded twice: when its calls begin, and when it is executed.
type lookingUp struct {
	calls     *lookup.Calls
	beginning bool           // values come from Begin, and not from Execute
	of        []*lookup.Call // of the tuple; it has several if the step reads a stream twice
}

// make makes the step's part of a task. Question returns the call for a value, and shares no view with it. Since no step is
// fused behind a Lookup, a result is only encoded: no step can change an answer that the cache holds.
func (s *lookupSpec) make(x *instance, n *node, question func(unsafe.Pointer) func(context.Context) (any, error), emit func(v unsafe.Pointer, answer any)) []push {
	settings := s.Settings
	settings.Rounds, settings.Pause, settings.Panics = n.retry.Times, n.retry.Backoff, n.panics
	l, typ := &lookingUp{calls: lookup.New(settings, &s.strays)}, n.ports[0].typ
	x.part(n).writer = l
	keyOf := func(unsafe.Pointer) []byte { return nil }
	if s.key != nil {
		keyOf = s.key.keyer().text
	}
	zero := typ.make()
	return []push{{at: func(v unsafe.Pointer) {
		if len(l.of) == 0 || l.beginning {
			defer typ.set(v, zero) // the call keeps the value: the next one is not decoded into its slices and maps
		}
		if l.beginning {
			l.of = append(l.of, l.calls.Begin(keyOf(v), question(v)))
			return
		}
		if len(l.of) == 0 {
			keyOf(v) // if that has panicked in Begin, it does so again, where the runtime knows the tuple
			l.of = append(l.of, l.calls.Make(question(v)))
		}
		answer, err := l.of[0].Result()
		if l.of = l.of[1:]; err != nil {
			x.fail(n, err, typ, v)
		} else {
			emit(v, answer)
		}
	}}}
}

// Close implements io.Closer.
func (l *lookingUp) Close() error {
	l.calls.Close()
	return nil
}

// lookingUp returns the operator's Lookup, which is its only step; nil if it is none.
func (x *instance) lookingUp() *lookingUp {
	l, _ := x.parts[0].writer.(*lookingUp)
	return l
}

// Calls implements lookup.Operator.
func (x *instance) Calls() *lookup.Calls {
	if l := x.lookingUp(); l != nil {
		return l.calls
	}
	return nil
}

// Begin implements lookup.Operator.
func (x *instance) Begin(t tuple.Tuple) (calls []*lookup.Call) {
	l := x.lookingUp()
	l.beginning, l.of = true, nil
	defer func() {
		_ = recover() // of the user's decoder or key: Execute calls these again
		calls, l.beginning, l.of = l.of, false, nil
	}()
	if x.locate(t, t.Fields()) == nil {
		_ = x.take(t)
	}
	return nil
}

// Answer implements lookup.Operator.
func (x *instance) Answer(calls []*lookup.Call) { x.lookingUp().of = calls }
