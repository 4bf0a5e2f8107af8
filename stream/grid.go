package stream

// A grid numbers the windows that have fixed places in time: tumbling, hopping and calendar windows, and AllTime.
// It belongs to one goroutine.
type grid struct {
	size, every int64
	origin      int64 // where window 0 begins. It is 0 or less, so that no difference to an event time overflows
	dates       dates // of calendar windows, which have no use for the others
}

func (w Windows) grid() grid {
	g := grid{size: int64(w.size), every: int64(w.every), dates: dates{of: w}}
	if w.offset != 0 && w.zone == nil {
		g.origin = int64(w.offset - w.every)
	}
	return g
}

// start returns when window k begins.
func (g *grid) start(k int64) int64 {
	if g.dates.of.zone != nil {
		return g.dates.start(k)
	}
	return k*g.every + g.origin
}

// end returns when window k ends.
func (g *grid) end(k int64) int64 {
	if g.dates.of.zone != nil {
		return g.dates.start(k + 1)
	}
	return k*g.every + g.origin + g.size
}

// first returns the first window that holds a time. All before it have ended by then.
func (g *grid) first(at int64) int64 {
	if g.dates.of.zone != nil {
		return g.dates.holding(at)
	}
	return floorDiv(at-g.size-g.origin, g.every) + 1
}

// last returns the last window that holds a time.
func (g *grid) last(at int64) int64 {
	if g.dates.of.zone != nil {
		return g.dates.holding(at)
	}
	return floorDiv(at-g.origin, g.every)
}

// slice returns the times around at between which no window begins or ends. It is not for sessions and AllTime.
// For a time far after the range of event time it returns a nearer slice, which is after it too.
func (w Windows) slice(at int64) (from, to int64) {
	g := w.grid()
	if w.zone != nil {
		k := g.last(at)
		return g.start(k), g.end(k)
	}
	length := gcd(g.size, g.every)
	origin := g.origin % length
	at = min(at, maxTime+length)
	from = at - floorMod(floorMod(at, length)-origin, length)
	return from, from + min(length, endOfTime-max(0, from))
}
