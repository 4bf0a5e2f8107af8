package operator

import (
	"context"

	"github.com/askback/askback/internal/connector/source/reading"
)

// A sinkContext is the context of a sink's calls. The sink's format warns through it, under the
// sink's name: a fused operator has the name of its first step.
type sinkContext struct{ given, named context.Context }

// of allocates only when the task's context is another than at the last call.
func (c *sinkContext) of(ctx context.Context, step string) context.Context {
	if ctx != c.given {
		c.given, c.named = ctx, reading.WithStepName(ctx, step)
	}
	return c.named
}
