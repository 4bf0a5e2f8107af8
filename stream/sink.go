package stream

import (
	"time"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// To ends a stream in a sink, which has an effect outside for each value. The sink and the steps before it are one operator
// where they have as many tasks. Exceptions are a source (but see SinkStep.Fuse and ForEach), and a step with state
// if the sink's effects are not committed with the snapshot (bolt.Committer).
//
// A KeyedSink gets the values of each key in one task, unless Rebalance, Broadcast or Global has regrouped the stream.
func To[T any](in Stream[T], name string, to Sink[T]) *SinkStep[T] {
	n := in.t.reader(name, sink, in.from, operator.TypeOf[T](), true)
	n.keeps = true
	if to == nil {
		n.t.reject(name, "the sink is nil: give one")
		return &SinkStep[T]{n}
	}
	if every, ok := to.(periodicSink); ok {
		n.tick = every.Every()
	}
	_, n.exact = to.(exactSink)
	if keyed, ok := to.(KeyedSink[T]); ok && keyed.NewKey() != nil {
		n.sinkKey = sinkKey(keyed)
	}
	_, n.state.Cache = to.(relation.Asker)
	n.to = to
	n.writer = func() any { return to.New() }
	n.make = func(x site) *operator.Part {
		w := to.New()
		ids, _ := w.(Identifier)
		return &operator.Part{Writer: w, User: w, IDs: ids, Ports: []operator.Push{operator.InPlace(func(v *T) {
			if x.Failed() || x.Muted() {
				return
			}
			if err := w.Write(x.Context(), *v); err != nil {
				x.FailValue(err, n.ports[0].typ, operator.RefTo(v))
			}
		})}}
	}
	return &SinkStep[T]{n}
}

// ToKeyed is To for a stream by key: the values with equal keys come to the same task of the sink, in their order.
func ToKeyed[K, T any](in Keyed[K, T], name string, to Sink[T]) *SinkStep[T] {
	g := in.g
	s := To(Stream[T]{g.t, g.from}, name, to)
	if s.n.ports[0] = g.port(operator.TypeOf[T]()); g.combine || g.every > 0 || g.expire > 0 {
		g.t.reject(name, "a sink writes values and aggregates none: leave out Combine, Every and ExpireAfter")
	}
	return s
}

func sinkKey[T any](s KeyedSink[T]) operator.NewHash {
	return func() func(operator.Ref) lane.Key {
		appendKey, text := s.NewKey(), []byte(nil)
		return func(v operator.Ref) lane.Key {
			if text = appendKey(text[:0], *operator.As[T](v)); len(text) == 0 {
				return 0
			}
			return lane.KeyOf(tuple.Hash(text))
		}
	}
}

// writesAs reports whether a step is a sink whose writers have an optional interface.
func writesAs[I any](n *node) bool {
	if n.writer == nil {
		return false
	}
	_, is := n.writer().(I)
	return is
}

// A SinkStep is a sink being declared. Each method returns it, so that calls chain.
type SinkStep[T any] struct{ n *node }

// Parallel sets how many tasks the sink has; see Stream.Parallel.
func (s *SinkStep[T]) Parallel(tasks int) *SinkStep[T] {
	s.n.setParallel(tasks)
	return s
}

// Isolate keeps the sink apart; see Stream.Isolate.
func (s *SinkStep[T]) Isolate() *SinkStep[T] {
	s.n.isolated = true
	return s
}

// Retry tries a value again that the sink cannot take; see Stream.Retry.
func (s *SinkStep[T]) Retry(times int, backoff time.Duration) *SinkStep[T] {
	s.n.setRetry(times, backoff)
	return s
}

// Drop drops and counts a value that the sink cannot take; see Stream.Drop.
func (s *SinkStep[T]) Drop() *SinkStep[T] {
	s.n.setDrop()
	return s
}

// Tick sets the interval of the writers' Tick, at least a millisecond: they must implement bolt.Ticker. The default is the
// interval that the sink itself chooses; most choose none.
func (s *SinkStep[T]) Tick(every time.Duration) *SinkStep[T] {
	s.n.tick, s.n.mustTick = every, true
	return s
}

// IncludePanics extends the sink's policy, Drop or DeadLetters, to a value at which its writer panics; see Stream.IncludePanics.
func (s *SinkStep[T]) IncludePanics() *SinkStep[T] {
	s.n.panics = true
	return s
}

// Restart sets the sink's restart policy; see Stream.Restart.
func (s *SinkStep[T]) Restart(p topology.RestartPolicy) *SinkStep[T] {
	s.n.restart = p
	return s
}

// DeadLetters declares that a value which the sink cannot take goes to the returned stream; see the function DeadLetters.
func (s *SinkStep[T]) DeadLetters() Stream[Dead[T]] {
	return streamOf[Dead[T]](s.n.deadLetters(operator.TypeOf[T](), operator.TypeOf[Dead[T]]()))
}

// A periodicSink is a Sink whose writers get ticks at that interval.
type periodicSink interface{ Every() time.Duration }
