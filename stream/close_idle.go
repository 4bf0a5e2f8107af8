package stream

import (
	"context"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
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
	if n := producer(s.t, s.from, "CloseIdle"); n != nil {
		n.closeIdle = true
	}
	return s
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
	n.overtaken = slices.ContainsFunc(c.t.nodes, func(later *node) bool {
		before := later.ancestors()
		return later.timed && !later.clocked && slices.Contains(before, n) && (later.closeIdle || slices.ContainsFunc(before, beside))
	})
	n.closeIdle = n.closeIdle || n.overtaken && kind == meaning.Deduplicate
}

// HandleIdle implements bolt.IdleHandler: event time goes on until the step that begins the operator has closed what waits for it.
func (x *instance) HandleIdle(ctx context.Context, out bolt.Emitter) error {
	p := x.parts[0]
	if p.end == nil {
		return nil
	}
	x.begin(ctx, out)
	end := p.end(maxTime)
	if end > minTime && !x.rules.ClosesAllWhenIdle() {
		end = x.op.trust.end(p.end, eventtime.WatermarksOf(ctx), x.task.Now)
		if end > minTime && p.settle != nil {
			p.settle(end)
			end = max(end, x.op.trust.end(p.end, eventtime.WatermarksOf(ctx), x.task.Now))
		}
	}
	if end > minTime && p.close != nil {
		p.close(end)
	} else if end > minTime {
		x.advance(time.Unix(0, min(end, int64(eventtime.Over)-1)))
	}
	return x.err
}

// A trust decides which of the waiting values of a step CloseIdle believes. The step cannot ask AssignTime, which runs in other
// tasks. It has their watermarks, their settings, and the machine's clock.
type trust struct {
	slack  int64 // a value that has moved event time is at most that far ahead of the newest watermark
	ahead  int64 // the longest MaxAhead
	idle   int64 // the longest IdleAfter
	direct bool  // the inputs are those of AssignTime, with its times and its watermarks
}

// trustOf collects the settings of the steps before a step.
func trustOf(n *node) trust {
	t := trust{direct: true}
	for e := range n.edges {
		from := e.from.node
		if from.combines && from.timed {
			return trustOf(from)
		}
		t.direct = t.direct && (from.assigns && e.when == nil || !from.emitsEventTime())
	}
	slack := map[*node]int64{} // behind each step
	for _, before := range n.ancestors() {
		t.idle = max(t.idle, int64(before.idleAfter))
		if before.assigns {
			t.ahead, slack[before] = max(t.ahead, int64(before.maxAhead)), int64(before.bound)+watermarkEvery
			continue
		}
		for e := range before.edges {
			slack[before] = max(slack[before], slack[e.from.node])
		}
		lag := before.lateness
		if before.state.Kind == meaning.Join {
			lag = before.state.Size // a pair has the time of its window's end
		}
		slack[before] = min(slack[before]+int64(lag), int64(maxWindow))
	}
	for e := range n.edges {
		t.slack = max(t.slack, slack[e.from.node])
	}
	return t
}

// bound returns how far a value can be ahead of the watermark that follows it, but for the rounding of that.
func (t trust) bound() int64 { return max(0, t.slack-watermarkEvery) }

// A clock that shows a year before 2020 was never set, as that of a test. By such a clock the future begins in 2100.
const (
	clockSet     = 1577836800 * int64(time.Second)
	unsetPresent = 4102444800*int64(time.Second) - 1
)

// end returns how far event time must come to close what waits because of the values that are believed. Of is part.end.
func (t trust) end(of func(limit int64) int64, w eventtime.Watermarks, clock func() time.Time) int64 {
	// Values that AssignTime has believed.
	sure, end := minTime, minTime
	if w.Newest.Known() {
		sure = plus(int64(w.Newest), t.slack)
		if end = of(sure); end == of(maxTime) {
			return end
		}
	} else {
		sure = earliest(of)
	}

	// Values that were alone in their task of AssignTime, are near those of other tasks, and are not in the future. Up to doubted
	// a value cannot have been alone: lower ones followed it, or it would have moved event time.
	now := clock().UnixNano()
	present := plus(now, min(t.ahead, int64(time.Minute)))
	limit, doubted := min(plus(sure, t.ahead), present), minTime
	if now < clockSet {
		limit = min(plus(sure, t.ahead), unsetPresent)
	}
	if t.direct && w.Least.Known() {
		doubted = plus(plus(int64(w.Least), t.slack), t.ahead)
	}
	if near := of(limit); near > of(doubted) {
		end = max(end, near)
	}

	// Values that have just happened, after a silence of any length.
	if recent := of(present); plus(plus(plus(recent, t.slack), t.idle), max(t.ahead, int64(time.Hour))) >= now {
		end = max(end, recent)
	}
	return end
}

// earliest returns about the time of the earliest value that waits.
func earliest(of func(limit int64) int64) int64 {
	low, high := minTime/watermarkEvery, maxTime/watermarkEvery
	for low < high {
		if middle := low + (high-low)/2; of(middle*watermarkEvery) > minTime {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low * watermarkEvery
}

// plus returns the time d after at, but none beyond the range of event time.
func plus(at, d int64) int64 { return min(min(at, maxTime)+min(d, int64(maxWindow)), maxTime) }

// mayBeIdle reports whether a source before the step declares IdleAfter.
func (n *node) mayBeIdle() bool {
	return slices.ContainsFunc(n.ancestors(), func(n *node) bool { return n.idleAfter > 0 })
}
