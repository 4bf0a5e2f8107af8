package bolt

import (
	"context"
	"fmt"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

func (c *chain) last() *part { return c.parts[len(c.parts)-1] }

// Gather implements gather.Sink for a chain that ends in one. A group has one tuple, since the steps before the sink
// cannot be executed again.
func (c *chain) Gather() int {
	if c.problems == nil {
		if g, ok := c.last().bolt.(gather.Sink); ok {
			return min(1, g.Gather())
		}
	}
	return 0
}

// Flush implements gather.Sink. A refusal fails the call of Execute before it.
func (c *chain) Flush(ctx context.Context) (refused bool, err error) {
	p := c.last()
	if refused, err = p.bolt.(gather.Sink).Flush(ctx); err == nil {
		return false, nil
	}
	c.err = fmt.Errorf("step %q: %w", p.name, err)
	if changed := c.changed(p); refused && changed != nil {
		c.err = changed.cannotRepeat(c.err)
	}
	return refused, c.end()
}

// Stored implements gather.Sink.
func (c *chain) Stored() { c.last().bolt.(gather.Sink).Stored() }

// WrittenIDs implements gather.Eager.
func (c *chain) WrittenIDs(ctx context.Context) (msgid.Set, error) {
	if c.problems != nil {
		return msgid.Set{}, nil
	}
	return gather.WrittenIDs(ctx, c.last().bolt)
}
