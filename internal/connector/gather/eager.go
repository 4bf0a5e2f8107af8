package gather

import (
	"context"

	"github.com/askback/askback/msgid"
)

// An Eager sink writes before a snapshot covers it, and skips what it has written by message id. After a crash it may be ahead of
// every log. A drain must not end there: another program would give those ids to other tuples, and the sink would leave them out.
type Eager interface {
	// WrittenIDs returns tuples that the sink would skip, among them the last one of each channel. It is called during a
	// drain, on the goroutine of the task. An error ends the incarnation.
	WrittenIDs(ctx context.Context) (msgid.Set, error)
}

// WrittenIDs asks an operator that is Eager. Any other has none.
func WrittenIDs(ctx context.Context, operator any) (msgid.Set, error) {
	if e, ok := operator.(Eager); ok {
		return e.WrittenIDs(ctx)
	}
	return msgid.Set{}, nil
}

// A Doubter may have written tuples that WrittenIDs does not name, and count on their ids to write them once.
type Doubter interface{ UnsureOfWritten() bool }

// Unsure asks an operator that is a Doubter.
func Unsure(operator any) bool {
	d, ok := operator.(Doubter)
	return ok && d.UnsureOfWritten()
}

type consumedKey struct{}

// WithConsumed returns the context of a call of WrittenIDs.
func WithConsumed(ctx context.Context, consumed func() map[msgid.Channel]msgid.Seq) context.Context {
	return context.WithValue(ctx, consumedKey{}, consumed)
}

// Consumed returns, in such a call, how far the task has come on each of its channels.
func Consumed(ctx context.Context) map[msgid.Channel]msgid.Seq {
	if consumed, ok := ctx.Value(consumedKey{}).(func() map[msgid.Channel]msgid.Seq); ok {
		return consumed()
	}
	return nil
}
