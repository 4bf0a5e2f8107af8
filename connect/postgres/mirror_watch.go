package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// No channel leads from a mirror back to the step that has the rows. That step watches the mirror:
// directly if both are in one process, and else through the table of positions.

// A sinkName tells a mirror from those of other jobs and steps.
type sinkName struct{ job, step string }

// A board has the mirrors that run in this process.
type board struct {
	mirrors sync.Map
	heard   atomic.Bool // table.To has seen that the mirror is a relation.Asker, so no type wraps it
}

func (b *board) enter(name sinkName, m *mirror) { b.mirrors.Store(name, m) }

func (b *board) leave(m *mirror) {
	for name := range b.mirrors.Range {
		b.mirrors.CompareAndDelete(name, m)
	}
}

// headStart is the time that a mirror gets to connect and enter the board. Without it a start would take twice as many
// connections, and the watches could take those that their mirrors need.
const headStart = 2 * time.Second

// A watch is a relation.Watch.
type watch struct {
	name  sinkName
	board *board
	ctx   context.Context
	stop  context.CancelFunc

	polls   sync.WaitGroup
	polling atomic.Bool
	db      database // of the poll that runs
	polled  atomic.Uint64
	made    time.Time

	shown   uint64
	shownAt time.Time
	pause   time.Duration // after that
}

func newWatch(c Config, b *board, name sinkName) *watch {
	_ = c.normalize() // for its defaults; the sink reports what is wrong
	w := &watch{name: name, board: b, db: database{open: c.Open, timeout: c.Timeout, positions: table(c.Positions)}}
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.made = time.Now()
	return w
}

// Asks implements relation.Watch. Doubts that follow each other closely wait longer and longer.
func (w *watch) Asks() uint64 {
	asks, since := w.read(), time.Since(w.shownAt)
	if asks == 0 || asks == w.shown || since < w.pause {
		return w.shown
	}
	if since < 2*w.pause+5*time.Second {
		w.pause = min(max(2*time.Second, 2*w.pause), 30*time.Second)
	} else {
		w.pause = 0
	}
	w.shown, w.shownAt = asks, time.Now()
	return asks
}

// read returns the latest that is known of the ledger, without waiting.
func (w *watch) read() uint64 {
	near, isNear := w.board.mirrors.Load(w.name)
	isFar := !isNear && time.Since(w.made) > headStart
	if !w.polling.Load() && (isFar || w.db.db != nil) {
		w.polling.Store(true)
		w.polls.Go(func() { w.poll(isNear) })
	}
	if isNear {
		return near.(*mirror).asks.Load()
	}
	return w.polled.Load()
}

// poll reads the ledger, or gives the connection up if that is needless. The sink reports an outage.
func (w *watch) poll(needless bool) {
	defer w.polling.Store(false)
	d := &w.db
	if needless {
		w.polled.Store(0)
		_ = d.close()
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, d.timeout)
	defer cancel()
	var position string
	var asks uint64
	err := d.connect(ctx)
	if err == nil {
		query := "SELECT position FROM " + d.positions + ` WHERE topology = $1 AND position LIKE 'mirror|%"step":%'`
		err = d.each(ctx, d.conn, query, []any{w.name.job}, []any{&position}, func() {
			l, _ := parseLedger(position)
			if l.Step == w.name.step {
				asks += l.request() // a sink that was removed may have had this name too
			}
		})
	}
	if err != nil {
		d.disconnect()
		return
	}
	w.polled.Store(asks)
}

// Close implements relation.Watch.
func (w *watch) Close() error {
	w.stop()
	w.polls.Wait()
	return w.db.close()
}
