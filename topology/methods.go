package topology

import (
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/usercode"
)

// methods refuses an operator whose bolts have methods that would never be called. Package stream checks its writers.
func (c *compiler) methods(n *Node, made bolt.Bolt) {
	o := c.plan.Operators[len(c.plan.Operators)-1]
	for _, p := range usercode.Parts(o.Name, made) {
		if _, isBolt := p.Value.(bolt.Bolt); !isBolt || o.typed != nil {
			continue
		}
		// So the first task fails if the factory returns this bolt again. It is for the task to report that.
		_ = usercode.Claim(p.Value, len(n.streams) == 0)
		err := usercode.BoltMethods(p.Value, o.Tick > 0, o.CloseIdle)
		if err == nil {
			continue
		}
		if p.Step != o.Name {
			err = fmt.Errorf("step %q: %w", p.Step, err)
		}
		o.refusals = append(o.refusals, &Error{Operator: o.Name, Problem: err.Error()})
	}
}
