package position

import (
	"context"
	"sync/atomic"
)

type yieldKey struct{}

// WithYield returns the context for the calls of a source whose task sets a flag when it wants Next to return.
func WithYield(ctx context.Context, flag *atomic.Bool) context.Context {
	return context.WithValue(ctx, yieldKey{}, flag)
}

// Yield returns that flag, or one that is never set. It is for a source that calls the user's code many times in one Next.
func Yield(ctx context.Context) *atomic.Bool {
	if flag, ok := ctx.Value(yieldKey{}).(*atomic.Bool); ok {
		return flag
	}
	return new(atomic.Bool)
}
