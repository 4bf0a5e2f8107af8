package stream

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/connector/source/reading"
)

// ForEach ends a stream in a sink that calls f for each value, at least once: after a failure it gets the values since the
// last snapshot again. So f should be idempotent, such as a PUT, and must have had its effect when it returns.
// Several goroutines call it at once, and a []byte in v is valid during the call only. Errors are treated as those of TryMap,
// but after a bolt.Outage the call is repeated for a second before the task is restarted.
//
// It is fused with a source without a call of Fuse, so its values are never encoded. While f waits, the source's
// other readers wait too. Isolate, Retry, Drop and DeadLetters keep it apart, and so does a source that logs ahead.
// The tuples that a source's task has consumed are these calls, since its process began.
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

func (f writerFunc[T]) Write(ctx context.Context, v T) error {
	err := f(ctx, v)
	// A restart repeats all calls since the snapshot, so frequent short outages would let the task get nowhere.
	for pause := 10 * time.Millisecond; err != nil && pause < time.Second && bolt.IsOutage(err); pause *= 2 {
		if retry.Sleep(ctx, pause) != nil {
			break
		}
		err = f(ctx, v)
	}
	return err
}

// takesSink reports whether a step is a sink that the source of an operator can call. One that logs ahead
// must store its input while the sink is down.
func (o *chain) takesSink(n *node) bool {
	head := o.nodes[0]
	asked := n.fuse && n.kind == sink && n.sinkObstacle(o.parallel) == ""
	return (n.plain || asked) && head.kind == source && !head.logsAhead()
}

// logsAhead reports whether the step is a source that does.
func (n *node) logsAhead() bool {
	if n.logAhead != nil {
		return *n.logAhead
	}
	v, tells := n.from.(reading.Volatile)
	return tells && v.Volatile()
}
