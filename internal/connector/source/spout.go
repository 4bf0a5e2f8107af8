package source

import (
	"cmp"
	"context"

	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// A Stoppable reader can stop before a value that it has passed on. A spout must, since its emitter may fail.
type Stoppable[T any] interface {
	stream.Reader[T]
	basicMethods
	// Unemitted, called within out, ends the call of Next and makes that value the next one again. It returns the
	// error with the place of the value.
	Unemitted(err error) error
}

// Spout returns a typed reader as a spout with the same positions and Methods. Fill appends the fields of a value.
//
// Unlike stream.From with a bolt behind it, it adds no step. So plans and snapshots hold nothing of the adapter.
func Spout[T any](r Stoppable[T], fill func(*tuple.Row, T)) spout.Spout {
	a := &adapter{basicMethods: r}
	emit := func(v T) {
		row := a.out.Row()
		fill(row, v)
		if err := row.Emit(); err != nil {
			a.err = r.Unemitted(err)
		}
	}
	a.next = func(ctx context.Context) error { return r.Next(ctx, emit) }
	if more, ok := r.(followerMethods); ok {
		return &followingAdapter{a, more}
	}
	return a
}

// An adapter is the spout of one task.
type adapter struct {
	basicMethods
	next func(context.Context) error
	out  spout.Emitter // of the running call
	err  error         // of out, in the running call
}

type followingAdapter struct {
	*adapter
	followerMethods
}

// Next implements spout.Spout.
func (a *adapter) Next(ctx context.Context, out spout.Emitter) error {
	a.out, a.err = out, nil
	err := a.next(ctx)
	return cmp.Or(a.err, err)
}
