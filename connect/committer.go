package connect

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

// maxPending is how many bytes of input may wait for a commit before the task waits too.
const maxPending = 16 << 20

// longestHold is the longest interval that a snapshot waits for. Under load there are dozens a second,
// so a commit for each would ignore the interval.
const longestHold = time.Second

// A committer commits the records of a writer. While one commit is under way the next one gathers, so
// a slow outside gets larger transactions and not a longer queue. Without wake it has no goroutine,
// and wait commits.
type committer[T, R any] struct {
	of      *writer[T, R] // of which it reads only what Claim has left
	ctx     context.Context
	stop    context.CancelFunc
	wake    func()
	running sync.WaitGroup
	more    chan struct{} // has a token when records have come, or a snapshot waits
	less    chan struct{} // has one when a commit has begun or ended

	written msgid.Set // only commit uses these
	checks  []gather.Check
	batch   []R

	mu        sync.Mutex
	records   []R
	pieces    []piece
	bytes     int
	added     uint64 // records in all
	committed uint64
	outside   msgid.Set // written, as of the last commit that has succeeded
	urgent    uint64    // a snapshot waits for so many
	err       error
}

// A piece is consecutive records of one channel. A commit takes it whole.
type piece struct {
	records, bytes int
	last           msgid.ID
	end            gather.Check // zero behind a user's wrapper
}

func newCommitter[T, R any](ctx context.Context, w *writer[T, R], wake func()) *committer[T, R] {
	c := &committer[T, R]{of: w, wake: wake, written: w.claimed.Clone(), outside: w.claimed, checks: slices.Clone(w.checks), more: make(chan struct{}, 1), less: make(chan struct{}, 1)}
	if c.ctx, c.stop = context.WithCancel(ctx); wake != nil {
		c.running.Go(c.run)
	}
	return c
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (c *committer[T, R]) add(records []R, p piece) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records, c.pieces = append(c.records, records...), append(c.pieces, p)
	c.bytes += p.bytes
	if c.added += uint64(len(records)); len(c.pieces) == 1 || c.full() {
		signal(c.more)
	}
}

// full reports whether the task must wait. The caller holds mu.
func (c *committer[T, R]) full() bool {
	return len(c.records) >= c.of.MaxRecords || c.bytes >= maxPending
}

// hurry has all records committed within longestHold, and returns how many there have been.
func (c *committer[T, R]) hurry() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.urgent = c.added
	signal(c.more)
	return c.added
}

// done reports whether so many records are committed.
func (c *committer[T, R]) done(records uint64) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.committed >= records, c.err
}

// progress returns what the outside has, and whether that is all that was added.
func (c *committer[T, R]) progress() (ids msgid.Set, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.outside, c.committed == c.added
}

// wait waits until there is room, or until all records are committed.
func (c *committer[T, R]) wait(all bool) error {
	for {
		c.mu.Lock()
		err, waits := c.err, c.full() || all && c.committed < c.added
		c.mu.Unlock()
		switch {
		case err != nil || !waits:
			return err
		case c.wake == nil:
			c.commit()
			continue
		}
		select {
		case <-c.less:
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

func (c *committer[T, R]) run() {
	var last time.Time
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		c.mu.Lock()
		failed, some, now := c.err != nil, len(c.pieces) > 0, c.full()
		interval := c.of.Interval
		if c.committed < c.urgent {
			interval = min(interval, longestHold)
		}
		c.mu.Unlock()
		pause := interval - time.Since(last)
		switch {
		case failed:
			return
		case some && (now || pause <= 0):
			last = time.Now()
			c.commit()
			continue
		case some:
			timer.Reset(pause)
		}
		select {
		case <-c.more:
		case <-timer.C:
		case <-c.ctx.Done():
			return
		}
	}
}

// commit commits the oldest pieces.
func (c *committer[T, R]) commit() {
	w := c.of
	c.take()
	signal(c.less)
	position := ""
	if !w.AtLeastOnce {
		position = w.position(c.written, c.checks)
	}
	err := w.call(c.ctx, "commit", func(ctx context.Context) error { return w.output.Commit(ctx, c.batch, position) })
	clear(c.batch)
	c.mu.Lock()
	awaited := c.committed < c.urgent
	if c.err = err; err == nil {
		c.committed, c.outside = c.committed+uint64(len(c.batch)), c.written.Clone()
	}
	c.mu.Unlock()
	if signal(c.less); c.wake != nil && (awaited || err != nil) {
		c.wake()
	}
}

// take moves as many pieces to batch as one commit may have.
func (c *committer[T, R]) take() {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, k := 0, 0
	for ; k < len(c.pieces) && n+c.pieces[k].records <= c.of.MaxRecords; k++ {
		p := &c.pieces[k]
		n, c.bytes = n+p.records, c.bytes-p.bytes
		c.note(p)
	}
	c.pieces = slices.Delete(c.pieces, 0, k)
	c.batch, c.records = c.records[:n], append(c.batch[:0], c.records[n:]...)
	clear(c.batch[n : n+len(c.records)])
}

// note moves the position behind a piece.
func (c *committer[T, R]) note(p *piece) {
	if p.last.Seq == 0 { // a user's wrapper of a sink that is AtLeastOnce need not pass ids on
		return
	}
	c.written.Advance(p.last.Channel, p.last.Seq)
	switch i := slices.IndexFunc(c.checks, func(k gather.Check) bool { return k.Last.Channel == p.last.Channel }); {
	case p.end.Last.Seq == 0:
	case i < 0:
		c.checks = append(c.checks, p.end)
	default:
		c.checks[i] = p.end
	}
}
