package stream

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
)

// CloseIdle closes all open windows when every source before them is idle, so that the last results come although no value follows. Each of
// these sources must declare IdleAfter. A value that comes later for one of these windows is late.
func (w Windowed[K, T]) CloseIdle() Windowed[K, T] {
	w.w.closeIdle()
	return w
}

func (w *windowed) closeIdle() {
	if w.windows.all() {
		w.g.t.reject("", "CloseIdle: AllTime is one window that ends with the input: take windows of a size")
	}
	w.idle = true
}

// HandleIdle implements bolt.IdleHandler: event time goes on to the end of the last open window.
func (x *instance) HandleIdle(ctx context.Context, out bolt.Emitter) error {
	end := minTime
	for _, p := range x.parts {
		if p.node.closeIdle {
			end = max(end, p.end(maxTime))
		}
	}
	if end == minTime {
		return nil
	}
	x.begin(ctx, out)
	x.advance(time.Unix(0, end))
	return x.err
}

// busy returns the name of a source before a port that is never idle; "" if there is none.
func busy(p port) string {
	return sourceWithout(p, func(n *node) bool { return n.idleAfter > 0 }, func(*node) bool { return false }, map[*node]bool{})
}
