package stream

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/lookup"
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
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), key != nil && f != nil && join != nil)
	out := n.computes(operator.TypeOf[U]())
	spec := n.setLookup(options)
	if spec.CacheSize > 0 && key != nil {
		spec.cacheBy(n, KeyBy(Stream[T]{t: n.t}, key).g.route)
	}
	n.make = func(x site) *operator.Part {
		next, detach := operator.ByValue[U](x.push(out)), operator.TypeOf[K]().Detach()
		question := func(v operator.Ref) func(context.Context) (any, error) {
			k := key(*operator.As[T](v))
			if detach != nil {
				detach(operator.RefTo(&k))
			}
			return func(ctx context.Context) (any, error) { return f(ctx, k) }
		}
		settings := spec.Settings
		settings.Rounds, settings.Pause, settings.Panics = n.retry.Times, n.retry.Backoff, n.panics
		return lookup.Step(x.Host, lookup.New(settings, &spec.strays), n.ports[0].typ, spec.key, question, func(v operator.Ref, answer any) {
			a, _ := answer.(A) // nil, if A is an interface
			next(join(*operator.As[T](v), a))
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

func (s *lookupSpec) cacheBy(n *node, key *operator.Keying) {
	if s.key = key; key.Err != nil {
		n.t.reject(n.name, "Cache goes by what the function is given: use LookupBy, with a key that the answer depends on: %v", key.Err)
	}
}

// A lookupSpec is a Lookup as declared.
type lookupSpec struct {
	lookup.Settings
	key    *operator.Keying // of the cache; nil: there is none
	strays atomic.Int64     // see lookup.New
}

// setLookup makes the step a Lookup.
func (n *node) setLookup(options []LookupOption) *lookupSpec {
	n.setNondeterministic()
	spec := &lookupSpec{Settings: lookup.Settings{InFlight: 64, Timeout: 30 * time.Second}}
	for _, o := range options {
		if o.set != nil {
			o.set(n, spec)
		}
	}
	n.looksUp, n.semantics = true, spec.Describe()
	return spec
}
