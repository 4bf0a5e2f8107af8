package stream

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/meaning"
)

// A Keyed is a stream by key: the values with equal keys come to the same task of the step that reads it.
type Keyed[K, T any] struct{ g grouped }

// A grouped is a stream by key to code that is not compiled for its types.
type grouped struct {
	t       *Topology
	from    []edge
	route   *keying
	every   time.Duration
	expire  time.Duration // how long a key is kept that has no value; 0: for good
	read    timeReader    // of ExpireAfter
	combine bool
}

// port makes the port of a step that reads the stream by key.
func (g *grouped) port(typ *valueType) port { return port{edges: g.from, typ: typ, key: g.route} }

// KeyBy groups a stream by the key that f computes. A key is text, bytes, a number, a truth value, a time, a type with a
// form of its own such as a UUID, a netip.Addr or a *big.Int, or an array or a struct of these. Equal instants are one key,
// which comes back in UTC. F must be deterministic and cheap: it is called where a value is sent and where it arrives. A
// []byte that it returns may be part of its argument.
func KeyBy[K, T any](in Stream[T], f func(T) K) Keyed[K, T] {
	route := &keying{typ: reflect.TypeFor[K](), compute: func() (func(unsafe.Pointer), unsafe.Pointer) {
		key := new(K)
		return inPlace(func(v *T) { *key = f(*v) }).at, unsafe.Pointer(key)
	}}
	route.direct(typeOf[T](), unsafe.Pointer(&f))
	return Keyed[K, T]{in.t.keyBy(in.from, route, f != nil)}
}

func (t *Topology) keyBy(from []edge, route *keying, has bool) grouped {
	g := grouped{t: declared(t, "KeyBy"), route: route}
	if !has {
		t.reject("", "KeyBy: its function is nil: give one")
	}
	route.form, route.err = codec.KeyFor(route.typ)
	for _, e := range from {
		if e.grouping != forward {
			t.reject(e.from.node.name, "KeyBy of a stream that Rebalance, Broadcast or Global has regrouped: remove one of the two")
		}
		e.grouping, e.key = keyed, route
		g.from = append(g.from, e)
	}
	return g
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

// An Entry is a key with its value.
type Entry[K, V any] struct {
	Key   K
	Value V
}

// Count counts the values of each key. It emits the totals when its input has ended, in the order in which the keys came
// first; with Every it emits changed totals meanwhile.
func (k Keyed[K, T]) Count(name string) Stream[Entry[K, int64]] {
	return streamOf[Entry[K, int64]](k.g.count(name, typeOf[T](), typeOf[Entry[K, int64]]()))
}

func (g *grouped) count(name string, values, entries *valueType) *output {
	f := foldSpec{kind: meaning.Count, values: values, entries: entries, states: typeOf[int64](), results: typeOf[int64](), counts: true,
		add:  func(n, _ unsafe.Pointer) { *(*int64)(n)++ },
		join: func(n, other unsafe.Pointer) { *(*int64)(n) += *(*int64)(other) },
		take: func(f *folding) push {
			p := push{at: func(v unsafe.Pointer) { f.count(f.key.text(v), 1) }}
			if bytes := f.key.bytes; bytes != nil {
				p.of = func(v []byte) { f.count(bytes(v), 1) }
			}
			return p
		},
	}
	return g.aggregate(name, f)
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
	t := typeOf[T]()
	return streamOf[Entry[K, T]](k.g.reduce(name, foldSpec{kind: meaning.Reduce, values: t, entries: typeOf[Entry[K, T]](), states: typeOf[reduced[T]](), results: t,
		add: *(*func(sum, v unsafe.Pointer))(unsafe.Pointer(&add))}, f != nil))
}

func (g *grouped) reduce(name string, f foldSpec, has bool) *output {
	f.at, f.join = f.states.Field(1).Offset, f.add
	if has {
		f.take = func(to *folding) push {
			return push{at: func(v unsafe.Pointer) { f.add(to.state(to.key.text(v)), v) }}
		}
	}
	return g.aggregate(name, f).keeping(f.states, false)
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
	f := foldSpec{kind: meaning.Aggregate, values: typeOf[T](), entries: typeOf[Entry[K, A]](), states: typeOf[A](), results: typeOf[A]()}
	if add != nil {
		f.take = func(f *folding) push {
			return inPlace(func(v *T) { add((*A)(f.state(f.key.text(unsafe.Pointer(v)))), *v) })
		}
	}
	return streamOf[Entry[K, A]](k.g.aggregate(name, f).keeping(f.states, false))
}
