package source

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// Methods are what tasks and operators look for in a reader, beside Next. A generic reader embeds
// them, and not its core: each method of what it embeds is compiled again for each type.
type Methods interface {
	basicMethods
	followerMethods
}

type basicMethods interface {
	Position(dst []byte) []byte
	Seek(position []byte) error
	spout.Opener
	spout.Progresser
	savepoint.Carrier
	io.Closer
}

// followerMethods are those that a reader can lack if its input always ends.
type followerMethods interface {
	spout.Lagger
	spout.Releaser
	reading.Capable
}

type typedReader[T any] struct {
	Methods
	next func(context.Context) error
	out  func(T) // of the running call
}

// NewReader returns the reader of one task. Only its loop over values is generic, so that a value
// takes no further call.
func NewReader[T any](s Source) stream.Reader[T] {
	t := new(typedReader[T])
	r := newReader(s, (*[]T)(nil), func(of any, at *int, to int, yield *atomic.Bool, blame *reading.Blame) {
		for values, out := *of.(*[]T), t.out; ; *at++ {
			if out(values[*at]); *at+1 >= to || yield.Load() || blame.Fault != nil || len(blame.Verdicts) > reading.TurnVerdicts {
				return
			}
		}
	})
	t.Methods, t.next = r, r.next
	return t
}

// An emitFunc emits one or more values of a *[]T, from *at on and below to. It leaves *at at the last.
type emitFunc func(values any, at *int, to int, yield *atomic.Bool, blame *reading.Blame)

// Next implements stream.Reader.
func (t *typedReader[T]) Next(ctx context.Context, out func(T)) error {
	t.out = out
	return t.next(ctx)
}
