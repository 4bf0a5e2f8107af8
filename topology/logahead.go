package topology

// LogAhead sets whether the spout's tuples are stored in the task log, with the position behind them,
// before they are sent. No replay then reads its input again, and after Seek it may emit other tuples
// than before. It needs the strategy backtrack. Any start may change it, also one after a crash.
func (n *Node) LogAhead(on bool) *Node {
	n.op.LogAhead, n.logs = on, true
	return n
}

// A volatile source has input that may vanish at any moment; see stream.Source.
type volatile interface{ Volatile() bool }

// logsAhead decides Operator.LogAhead. The other strategies repeat no output exactly, so their
// sources go on with whatever input is left.
func (c *compiler) logsAhead(at Error, n *Node) bool {
	s := c.plan.Strategy
	able := s.Name == "" || s.KeepsIDs()
	switch v, tells := n.op.Spout.(volatile); {
	case !n.logs:
		return able && tells && v.Volatile()
	case !n.isSpout:
		c.fail(at, "LogAhead is for spouts only: declare a bolt Nondeterministic")
	case n.op.LogAhead && !able:
		c.fail(at, "LogAhead under the strategy %s, which reads the input again after a failure: choose the strategy backtrack, or leave LogAhead out", s.Name)
	}
	return n.op.LogAhead
}
