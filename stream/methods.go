package stream

import "github.com/askback/askback/internal/operator/usercode"

// checkWriter refuses a sink whose writers have methods that would never be called. One with a method Every has
// decided about its ticks.
func (c *compiler) checkWriter(n *node) {
	if n.writer == nil {
		return
	}
	_, decided := n.to.(periodicSink)
	if err := usercode.WriterMethods(n.writer(), n.tick != 0 || decided); err != nil {
		c.refuse(n, "%v", err)
	}
}
