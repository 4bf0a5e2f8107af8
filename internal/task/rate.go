package task

import (
	"math"

	"github.com/askback/askback/internal/recovery"
)

// A rate is the token bucket of a spout with topology.Node.Rate. A call of Next needs a token, and its tuples are
// charged afterwards, so a call that emits many is followed by a longer pause.
type rate struct {
	tokens  float64
	at      recovery.Tick // when they were last counted
	charged uint64        // the spout's records by then
}

// longestBurst is for how many milliseconds a spout may make up that it was late or idle.
const longestBurst = 100

// throttled reports whether the spout must wait for its rate, and sets the time of the next poll if so.
func (d *source) throttled() bool {
	op, r := d.cfg.Task.Operator, &d.rate
	if op.Rate == 0 {
		return false
	}
	perTick, records := op.Rate/1000/float64(op.Parallel), d.records()
	r.tokens -= float64(records - r.charged)
	r.tokens = min(r.tokens+float64(d.now-r.at)*perTick, longestBurst*perTick)
	r.at, r.charged = d.now, records
	if d.hurried || d.phase.quiesce() != 0 { // it repeats earlier output, which other tasks wait for
		r.tokens = 0
		return false
	}
	if r.tokens >= 0 {
		if r.tokens < pollCalls {
			d.yielding.Store(true) // a spout that loops in Next then returns after one tuple
		}
		return false
	}
	d.pollAt = d.now + recovery.Tick(min(math.Ceil(-r.tokens/perTick), longestPoll))
	return true
}
