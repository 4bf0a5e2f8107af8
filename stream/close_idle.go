package stream

import (
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

// CloseIdle closes the open windows when every source before them is idle, so that the last results come although no value
// follows. See Stream.CloseIdle.
func (w Windowed[K, T]) CloseIdle() Windowed[K, T] {
	w.w.idle = true
	return w
}

// CloseIdle moves the event time of the step on when every source before it is idle or has ended, far enough to close what waits
// for it: windows, values of joins and of Sort, timers, keys that expire. So the last results come although no value follows. A
// value that comes afterwards is late if that event time has passed it. Later steps get the same event time.
// That may be far ahead, so IdleAfter should be as long as the windows, the timers or the expiry. Joined.CloseIdle differs.
//
// Each source that gives the step its event time must declare IdleAfter. The step begins an operator of its own.
//
// A value that is too far ahead of all others (see MaxAhead) stays open, unless the machine's clock shows that it has just
// happened. If there is no watermark yet, a value stays open if that clock puts it in the future.
func (s Stream[T]) CloseIdle() Stream[T] {
	stepOf(s.t, s.from, "CloseIdle").closeIdle = true
	return s
}

// CloseIdle has Left, Right and Full emit the values that are still without a partner when every source before them is
// idle. Each of these sources must declare IdleAfter. A partner that comes afterwards is late. Other values are
// joined as before, for event time does not move: windows behind the join need a CloseIdle of their own.
func (j Joined[K, L, R]) CloseIdle() Joined[K, L, R] {
	j.sides.idle = true
	return j
}

// CloseIdle emits the left values that wait when every source before them is idle. Each of these sources must
// declare IdleAfter. Event time moves past the last of these values, so earlier ones that come afterwards are late.
func (e Enriched[K, L, R]) CloseIdle() Enriched[K, L, R] {
	e.sides.idle = true
	return e
}

// checkCloseIdle rejects a step that declares CloseIdle and would never close anything.
func (c *compiler) checkCloseIdle(n *node) {
	switch {
	case n.state.Kind == meaning.AllTime:
		c.reject(n.name, "CloseIdle: AllTime is one window that ends with the input: take windows of a size")
	case n.clocked:
		c.reject(n.name, "CloseIdle: the step goes by processing time, which also passes without a value: leave CloseIdle out")
	case !n.timed:
		c.reject(n.name, "CloseIdle: nothing in the step waits for event time: call it on the step with the windows, the join, the timers or the keys that expire")
	case !n.hasEventTime():
		c.reject(n.name, "CloseIdle: event time does not reach the step: call AssignTime before it, or leave CloseIdle out")
	default:
		if from := c.busy(n, map[*node]bool{}); from != "" {
			c.reject(n.name, "CloseIdle: source %q is never idle: call IdleAfter on it", from)
		}
	}
}

// busy returns the name of a source that is never idle and that a step with CloseIdle waits for; "" if there is none. The step is
// the first one that it is called for.
func (c *compiler) busy(n *node, seen map[*node]bool) string {
	if n.kind == source && n.idleAfter == 0 {
		return n.name
	}
	all := !n.hasEventTime() || len(seen) > 0 && c.retimed(c.of[n])
	seen[n] = true
	for e := range n.edges {
		if from := e.from.node; !seen[from] && (all || from.emitsEventTime()) {
			if name := c.busy(from, seen); name != "" {
				return name
			}
		}
	}
	return ""
}

// planIdle sees to it that a step which holds values only to order them does not keep them while its sources are idle
// and a later step goes on: they would be late there. A Deduplicate gets CloseIdle. A Process cannot, since its timers
// would fire, so no value waits in it.
func (c *compiler) planIdle(n *node) {
	kind := n.state.Kind
	if kind != meaning.Process && kind != meaning.Deduplicate || n.clocked || !n.hasEventTime() || c.busy(n, map[*node]bool{}) != "" {
		return
	}
	own := n.ancestors()
	beside := func(m *node) bool { return m.assigns && !slices.Contains(own, m) && !slices.Contains(m.ancestors(), n) }
	overtaken := slices.ContainsFunc(c.t.nodes, func(later *node) bool {
		before := later.ancestors()
		return later.timed && !later.clocked && slices.Contains(before, n) && (later.closeIdle || slices.ContainsFunc(before, beside))
	})
	if overtaken != n.overtaken { // a later compilation writes nothing: tasks may run meanwhile
		n.overtaken, n.closeIdle = overtaken, n.closeIdle || overtaken && kind == meaning.Deduplicate
	}
}

// trustOf collects the settings of the steps before a step.
func trustOf(n *node) operator.Trust {
	t := operator.Trust{Direct: true}
	for e := range n.edges {
		from := e.from.node
		if from.combines && from.timed {
			return trustOf(from)
		}
		t.Direct = t.Direct && (from.assigns && e.when == nil || !from.emitsEventTime())
	}
	slack := map[*node]int64{} // behind each step
	for _, before := range n.ancestors() {
		t.Idle = max(t.Idle, int64(before.idleAfter))
		if before.assigns {
			t.Ahead, slack[before] = max(t.Ahead, int64(before.maxAhead)), int64(before.bound)+timeline.Step
			continue
		}
		for e := range before.edges {
			slack[before] = max(slack[before], slack[e.from.node])
		}
		lag := before.lateness
		if before.state.Kind == meaning.Join {
			lag = before.state.Size // a pair has the time of its window's end
		}
		slack[before] = min(slack[before]+int64(lag), int64(timeline.MaxSpan))
	}
	for e := range n.edges {
		t.Slack = max(t.Slack, slack[e.from.node])
	}
	return t
}

// mayBeIdle reports whether a source before the step declares IdleAfter.
func (n *node) mayBeIdle() bool {
	return slices.ContainsFunc(n.ancestors(), func(n *node) bool { return n.idleAfter > 0 })
}

// hurried reports whether CloseIdle may move the operator's event time: its own, or that of an operator before it.
func (o *chain) hurried(seen map[*chain]bool) bool {
	if seen[o] {
		return false
	}
	seen[o] = true
	return slices.ContainsFunc(o.nodes, func(n *node) bool { return n.closeIdle }) ||
		!o.assigns() && slices.ContainsFunc(o.inputs, func(in *channelIn) bool { return in.from.hurried(seen) })
}
