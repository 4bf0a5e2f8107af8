package task

import (
	"time"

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
