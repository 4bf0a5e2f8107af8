package eventtime

import (
	"context"

	"github.com/askback/askback/msgid"
)

// Inputs is an operator that knows which of its inputs have event time. Those of other operators all count as timed.
type Inputs interface {
	// Untimed reports whether an input has no event time while another one has. It then holds no event time back.
	Untimed(operator, stream string) bool
	// Retimed reports whether the operator, or one behind it, assigns event time. An untimed value may get a time there, so
	// the task reports that it is idle only if its untimed inputs are idle, too.
	Retimed() bool
	// Unused reports whether no value comes on a channel of such an operator, since its source has another target.
	// It then neither holds event time back nor keeps the task from being idle.
	Unused(msgid.Channel) bool
}

// Watermarks are the least and the newest watermark of the timed inputs of a task. An input that has ended counts with its last one.
type Watermarks struct{ Least, Newest Moment }

type watermarksKey struct{}

// WithWatermarks returns the context for a call of bolt.IdleHandler.
func WithWatermarks(ctx context.Context, w Watermarks) context.Context {
	return context.WithValue(ctx, watermarksKey{}, w)
}

// WatermarksOf returns the watermarks in such a context. Both are None in any other.
func WatermarksOf(ctx context.Context) Watermarks {
	if w, ok := ctx.Value(watermarksKey{}).(Watermarks); ok {
		return w
	}
	return Watermarks{None, None}
}
