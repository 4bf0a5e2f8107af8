package task

import (
	"fmt"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/tuple"
)

// misjudged handles a tuple that has the message id of another one, which was given up. A changed program fails its
// trial, since the earlier one can still go on. In any other case a failure would leave no way on, so the task warns.
func (c *consumer) misjudged(t tuple.Tuple) {
	if c.phase.trial != 0 && c.phase.orders().Doubt.Certain {
		id := t.ID()
		what := fmt.Sprintf("tuple %v is not the one that was given up under this id", id)
		err := &recovery.ReplayError{Alias: c.cfg.Task.Alias, What: what, Source: id.Channel.Source.Operator}
		c.complete(err)
		c.fail(c.changed(err))
		return
	}
	if !c.toldMisjudged {
		c.toldMisjudged = true
		c.warn(c.cfg.Task.Operator.Name, reading.Misjudged)
	}
}
