package task

import (
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/tuple"
)

// pollFollowed is one poll of a spout with a tracker: tuples that must be emitted again come first.
func (d *source) pollFollowed() (busy bool) {
	p := d.tracker.Pending()
	switch {
	case d.emitAgain():
		d.consumed()
		return true
	case p.Over():
		d.end()
		return true
	case !p.MayPoll():
		d.consumed()
		return false
	}
	busy = d.poll()
	if d.err == nil {
		p.Polled(d.op.spout.Position(nil))
	}
	return busy
}

// emitAgain emits some of the tuples again that have been pending for too long, each as the root of a new tree, on the
// channels that it went to first. It reports whether there was any.
func (d *source) emitAgain() (any bool) {
	for range pollCalls {
		x, ok := d.tracker.Again(d.now)
		if !ok {
			return any
		}
		any = true
		d.counters.Replayed++
		if d.op.acker != nil {
			d.op.acker.Fail(x.Nth)
		}
		d.outputs.birth = x.Birth
		for _, output := range x.Outputs {
			d.outputs.put(&d.outputs.channels[output], x.Item)
		}
		d.tracker.EmittedAgain(&x, d.now)
		d.called()
	}
	return any
}

// takeAnswers takes a frame of the ledger's answers to a spout.
func (d *source) takeAnswers() {
	d.deliver(&d.cursor)
	for {
		item, err := d.cursor.Next()
		switch {
		case err != nil:
			d.fail(bolt.Permanent(fmt.Errorf("task %v: an answer of the strategy's operator cannot be read: %w", d.cfg.Task.Alias, err)))
			return
		case item == tuple.None:
			d.consumed()
			return
		case item == tuple.End:
			d.handle(recovery.Event{Kind: recovery.EndOfInput, Input: d.work.Input})
		case item == tuple.Data && d.tracker != nil:
			if nth, ok := d.tracker.Pending().Complete(d.cursor.Tuple().Uint(0)); ok && d.op.acker != nil {
				d.op.acker.Ack(nth)
			}
		}
	}
}
