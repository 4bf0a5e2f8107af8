package stream

import (
	"context"

	"github.com/askback/askback/internal/connector/source/reading"
)

// ForEach ends a stream in a sink that calls f for each value, at least once: after a failure it gets the values since the
// last snapshot again. So f should be idempotent, such as a PUT, and must have had its effect when it returns.
// Several goroutines call it at once, and a []byte in v is valid during the call only. Errors are treated as those of TryMap.
//
// Unlike other sinks it is fused with a source, so its values are never encoded. While f waits, the source's
// other readers wait too; Isolate keeps it apart. It is not fused with a source that logs ahead.
func ForEach[T any](in Stream[T], name string, f func(ctx context.Context, v T) error) *SinkStep[T] {
	if f == nil {
		return To(in, name, nil)
	}
	s := To(in, name, writerFunc[T](f))
	s.n.plain = true
	return s
}

type writerFunc[T any] func(context.Context, T) error

func (f writerFunc[T]) New() Writer[T] { return f }

func (f writerFunc[T]) Write(ctx context.Context, v T) error { return f(ctx, v) }

// takesSink reports whether a step is a sink that the source of an operator can call. One that logs ahead
// must store its input while the sink is down.
func (o *chain) takesSink(n *node) bool {
	head := o.nodes[0]
	if !n.plain || head.kind != source {
		return false
	}
	if head.logAhead != nil {
		return !*head.logAhead
	}
	v, tells := head.from.(reading.Volatile)
	return !tells || !v.Volatile()
}
