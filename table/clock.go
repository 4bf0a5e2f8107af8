package table

import (
	"context"
	"time"

	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// Clock returns the table whose one row is the present time in UTC, rounded down to a multiple of every, which is at
// least a millisecond. It stands for now() of SQL: give it to Compare.
//
//	now := table.Clock(t, "now", time.Minute)
//
// The row changes also while no input comes, at most a second late. Each reading of the machine's clock is logged,
// so a failure changes no result. A job with a clock does not end.
func Clock(t *stream.Topology, name string, every time.Duration) Table[time.Time] {
	readings := stream.Process(name+"-ticks", func() *clock { return &clock{every: every} },
		stream.On(stream.From(t, name+"-start", startSource{}), (*clock).start),
		stream.OnTick(min(every, time.Second), (*clock).tick))
	// Each reading ends a transaction, so that a new plan never waits for the time to change.
	log := Transactions(readings, name+"-log", func(reading) bool { return true })
	return From(log, name, func(r reading, to *Editor[bool, time.Time]) error {
		if r.Changed {
			to.Put(true, r.Time)
		}
		return nil
	})
}

// A reading is one look at the clock.
type reading struct {
	Time    time.Time
	Changed bool
}

// A clock is the processor that reads the time.
type clock struct {
	every time.Duration
	shown *stream.State[bool, time.Time]
}

// Open opens the state.
func (c *clock) Open(ctx *stream.Context) (err error) {
	c.shown, err = stream.OpenState[bool, time.Time](ctx, "shown")
	return err
}

func (c *clock) start(ctx *stream.Context, _ bool, out func(reading)) error {
	return c.tick(ctx, ctx.Now(), out)
}

func (c *clock) tick(_ *stream.Context, now time.Time, out func(reading)) error {
	now = now.Truncate(c.every).UTC()
	shown, known := c.shown.Get(true)
	changed := !known || !shown.Equal(now)
	if changed {
		c.shown.Put(true, now)
	}
	out(reading{now, changed})
	return nil
}

// A startSource emits one value, and then keeps the steps behind it running.
type startSource struct{}

// New implements stream.Source.
func (startSource) New() stream.Reader[bool] { return new(startReader) }

// Endless tells the plan so.
func (startSource) Endless() bool { return true }

type startReader struct{ emitted byte }

// Next implements stream.Reader.
func (r *startReader) Next(_ context.Context, out func(bool)) error {
	if r.emitted > 0 {
		return spout.ErrIdle
	}
	r.emitted = 1
	out(true)
	return nil
}

// Position implements stream.Reader.
func (r *startReader) Position(dst []byte) []byte { return append(dst, r.emitted) }

// Seek implements stream.Reader.
func (r *startReader) Seek(position []byte) error {
	if len(position) != 1 {
		return spout.ErrPosition
	}
	r.emitted = position[0]
	return nil
}
