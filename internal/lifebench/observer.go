package lifebench

import (
	"context"
	"time"

	"github.com/askback/askback/internal/benchrig"
)

// An observer has the input and the ledger of one job.
type observer struct {
	*benchrig.Observer
	in     input
	ledger ledger
}

func observe(ctx context.Context, keys int) (o *observer, err error) {
	o = &observer{in: newInput(keys), ledger: newLedger(keys)}
	o.Observer, err = benchrig.Observe(ctx, o)
	return o, err
}

// Input implements benchrig.Script.
func (o *observer) Input() (int64, func(int64) uint32) { return o.in.offered, o.in.key }

// Take implements benchrig.Script.
func (o *observer) Take(now time.Time, results []byte) error { return o.ledger.take(now, results) }

// Done implements benchrig.Script.
func (o *observer) Done() int64 { return o.ledger.received }

// fill offers the first keys at once, and waits for their results.
func (o *observer) fill(keys int) error {
	o.Do(func() { o.in.offered = int64(keys) })
	return o.CatchUp(0)
}

// pace offers random keys until stop is called.
func (o *observer) pace(rate int) (stop func()) {
	return o.Pace(rate, func(due int64) { o.in.offered = o.in.keys + due })
}

// sweep offers each key once more, so that all state shows in the output, and checks it.
func (o *observer) sweep(version uint8) (err error) {
	o.Do(func() { o.in.sweep, o.in.offered = o.in.offered, o.in.offered+o.in.keys })
	if err = o.CatchUp(0); err == nil {
		o.Do(func() { err = o.ledger.check(o.in, version) })
	}
	return err
}

func (o *observer) count(key int) (n uint32) {
	o.Do(func() { n = o.ledger.counts[key] })
	return n
}

func (o *observer) gap(from, to time.Time) (longest time.Duration, began time.Time) {
	o.Do(func() { longest, began = o.ledger.gap(from, to) })
	return longest, began
}
