package scenario

import (
	"context"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// A task calls Next many times before it looks at its messages. With a Read that sleeps, a source
// would be half-way before its first snapshot. So the sources of the writing run pause often. That
// leaves their positions as they are: the resuming run reads them without the wrappers.
const pauseEvery = 8 // values

// pausingSpout returns a source of rows that pauses if e.Pauses is set.
func (e *Env) pausingSpout(from spout.Source) spout.Source {
	if !e.Pauses {
		return from
	}
	return spout.Func(func() spout.Spout {
		calls := 0
		return spout.Gate(from, func(spout.Spout, int) bool { calls++; return calls%pauseEvery == 0 }).New()
	})
}

// pausing is pausingSpout for a typed source.
func pausing[T any](e *Env, from stream.Source[T]) stream.Source[T] {
	if !e.Pauses {
		return from
	}
	return pausingSource[T]{from, e.Hurries}
}

type pausingSource[T any] struct {
	stream.Source[T]
	hurries func() bool
}

func (s pausingSource[T]) New() stream.Reader[T] {
	return &pausingReader[T]{Reader: s.Source.New(), hurries: s.hurries}
}

type pausingReader[T any] struct {
	stream.Reader[T]
	hurries func() bool
	values  int // since the last pause
}

func (r *pausingReader[T]) Next(ctx context.Context, out func(T)) error {
	if r.values >= pauseEvery && (r.hurries == nil || !r.hurries()) {
		r.values = 0
		return spout.ErrIdle
	}
	return r.Reader.Next(ctx, func(v T) { r.values++; out(v) })
}

func (r *pausingReader[T]) Open(c bolt.Context) error {
	if o, ok := r.Reader.(spout.Opener); ok {
		return o.Open(c)
	}
	return nil
}

func (r *pausingReader[T]) Close() error {
	if c, ok := r.Reader.(io.Closer); ok {
		return c.Close()
	}
	return nil
}
