package task

import (
	"time"

	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/recovery"
)

// A timer calls the bolt's Tick.
type timer struct {
	*loop
	tickEvery recovery.Tick // 0: never
	dueAt     recovery.Tick
}

func (d *timer) runTimer() {
	d.dueAt = d.now + d.untilTick()
	d.outputs.birth = 0
	if d.handled("tick", d.op.ticker.Tick(d.ctx, time.Unix(0, int64(d.work.Value)), d.outputs.main)) {
		d.consumed()
	}
}

// tickAtEnd gives an operator whose input has ended its last tick, and reports whether that has succeeded. The tick has
// a time at which the next one could have come, so that a bolt which looks at the age of a batch lets go of it.
func (l *loop) tickAtEnd() bool {
	op := l.cfg.Task.Operator
	if op.Tick == 0 || op.System || !l.cfg.Rules.TicksAtEnd() || l.op.typed != nil && !l.op.typed.TicksAtEnd() {
		return true
	}
	at := int64(l.recorded(recovery.DeterminantTime, uint64(l.cfg.Now().UnixNano()))) + int64(op.Tick)
	if op.Aligned {
		at -= at % int64(op.Tick)
	}
	if steps, ok := l.op.made.(contract.EndTicker); ok {
		steps.TickAtEnd(time.Unix(0, at))
		return true
	}
	return l.handled("tick", l.op.ticker.Tick(l.ctx, time.Unix(0, at), l.outputs.main))
}

// Greeting is the time of the run in which an operator learns of a deploy. It comes after the
// recorded runs, and before any new input. It is recorded like a tick, so a replay has it at the same place.
const Greeting = 1

func (d *timer) greet() {
	d.op.typed.Greet(d.ctx, d.outputs.main)
	d.consumed()
}

// untilTick returns how long it is until the next tick. An aligned one is due at once if its time passed since the tick that a restored task repeats.
func (d *timer) untilTick() recovery.Tick {
	op := d.cfg.Task.Operator
	if !op.Aligned {
		return d.tickEvery
	}
	at, every := int64(d.work.Value), int64(op.Tick)
	left := at - at%every + every - d.cfg.Now().UnixNano()
	return min(d.tickEvery, recovery.Tick((max(0, left)+int64(time.Millisecond)-1)/int64(time.Millisecond)))
}
