package task

import (
	"fmt"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/tuple"
)

// misjudged fails the task at a tuple that has the message id of another one, which was given up.
func (c *consumer) misjudged(t tuple.Tuple) {
	id := t.ID()
	what := fmt.Sprintf("tuple %v is not the one that was given up under this id", id)
	err := &recovery.ReplayError{Alias: c.cfg.Task.Alias, What: what, Source: id.Channel.Source.Operator}
	c.complete(err)
	c.fail(c.changed(err))
}
