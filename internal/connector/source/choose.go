package source

import (
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/spout"
)

const (
	reviewEvery = time.Second           // while a partition is busy
	reviewSoon  = 10 * time.Millisecond // after an outage has begun
	silence     = 10 * time.Second      // after which a reader that does not return is an outage
)

// goOn ends the repetition of reads.
func (r *reader) goOn() error {
	r.task.Away(nil)
	if err := r.resume(); err != nil {
		return err
	}
	r.startLister()
	for _, p := range r.all {
		if r.line.offer(p); p.idle && !p.ended && r.task.IdleAfter() == 0 { // an earlier program has declared it
			r.made(binary.AppendUvarint(r.record(readAwaited), p.id))
			r.activate(p)
		}
	}
	r.reviewAt, r.freeAt = 0, r.task.Now()
	return nil
}

// choose makes the next reads.
func (r *reader) choose() error {
	if r.fatal != nil {
		return r.fatal
	}
	if err := r.takeNews(); err != nil {
		return err
	}
	if r.final && r.left == 0 {
		r.task.Away(nil)
		r.made(r.record(readOver))
		return io.EOF
	}
	now := r.task.Now()
	if now >= r.reviewAt || r.overdue.Load() {
		r.review(now)
	}
	if p := r.line.next(); p != nil {
		return r.turn(p)
	}
	r.clocks.Vacant = r.nextID > 0 && r.left == 0 && r.task.IdleAfter() == 0
	idle := r.listed && r.busy == 0 && r.unlisted == nil
	switch {
	case r.wake == nil:
		r.task.Rest(time.Millisecond, idle)
	case idle && r.releases.tell == nil: // only later snapshots release a position, and only a call leads to one
		r.task.Rest(min(r.reviewAt-now, reading.Forever), idle)
	default:
		r.reviewAt = min(r.reviewAt, now+reviewEvery)
		r.task.Rest(r.reviewAt-now, idle)
	}
	if r.nextID == 0 {
		r.task.Vacant()
	}
	return spout.ErrIdle
}

// turn gives a partition its turn: for records, its end, or its error.
func (r *reader) turn(p *partition) error {
	switch b := p.batches[0]; {
	case b.taken < b.Len:
		r.steps.Blame.Begin(nil)
		exceeded := b.exceeded()
		n, err := r.emit(p, b.Len, r.task.Yield())
		if err != nil {
			return err
		}
		r.recordTurn(p, n, exceeded)
		if r.wake != nil && r.backlog.took(n, r.task.Now(), r.done, r.readable) {
			gather.ReportBacklog(gather.Topology{Run: guest.Of(r.ctx), Name: r.self.Topology}, 3*backlogEvery)
		}
		r.tidy(p)
	case b.err == io.EOF:
		if err := r.recordEnded(p); err != nil {
			return err
		}
		r.finish(p)
	default:
		if dead, is := b.err.(deadEnd); is {
			return r.giveUp(p, dead.of)
		}
		return r.fail(r.failed(p, p.at.Offset, b.err))
	}
	return nil
}

// errAnchor has the first listing stored at once. Its starts may be "now", and a task that lost them
// would pass over what has come since.
var errAnchor = errors.Join(spout.ErrIdle, position.ErrAnchor)

// takeNews takes what the lister has found.
func (r *reader) takeNews() error {
	n := r.lister.news()
	if n == nil {
		return nil
	}
	if n.err != nil && !isOutage(n.err) {
		err := failure("list the partitions", n.err)
		if !r.sized.Load() {
			err = &reading.StuckError{At: "listing", Err: err}
		}
		return r.fail(err)
	}
	if n.err != nil || r.unlisted != nil {
		r.unlisted, r.reviewAt = n.err, 0
	}
	if len(n.forgotten) > 0 {
		r.all = slices.DeleteFunc(r.all, func(p *partition) bool { return n.forgotten[p] })
	}
	accepted := r.notes.lost != n.notes.lost
	r.notes = n.notes
	for _, p := range n.found {
		if p.after != nil && p.after.ended {
			p.after = nil
		}
		if err := r.found(p); err != nil {
			return err
		}
	}
	first := n.listed && !r.listed
	if first || n.listed && (n.final != r.final || n.atOnce != r.atOnce) {
		r.listed, r.final, r.atOnce = true, n.final, n.atOnce
		r.made(r.appendListing(r.record(readListed)))
	}
	if run := localrun.Of(r.ctx); first && r.nextID == 0 && !r.final && run != nil && run.Notice != nil {
		run.Notice(slog.LevelInfo, r.self.Alias.Operator, fmt.Sprintf("task %v has found no partition or file to read yet, and keeps looking", r.self.Alias))
	}
	if r.beginWaiting(); first || accepted {
		r.reviewAt = 0
		return errAnchor
	}
	return nil
}

// review looks at all partitions: which have gone idle, and which are away. It is seldom due.
func (r *reader) review(now time.Duration) {
	after, due := r.task.IdleAfter(), time.Duration(math.MaxInt64)
	var away error
	absent := 0
	r.overdue.Store(false)
	for _, p := range r.all {
		if p.fetcher != nil && p.quiet() && p.fetcher.call.Load() == overdue {
			p.caughtUp, p.heardAt = false, now-silence
			r.count(p)
		}
		switch {
		case p.fetcher == nil:
		case !p.quiet():
			if reason := r.absent(p); reason != nil {
				if absent++; away == nil {
					away = reason
				}
			}
		case p.idle || after == 0 || r.settle == nil:
		case now >= p.heardAt+after && p.fetcher.call.CompareAndSwap(inRead, awaited):
			p.caughtUp, p.heardAt = false, now // the Read may be waiting for records that exist
			r.count(p)
		case now >= p.heardAt+after:
			r.made(binary.AppendUvarint(r.record(readIdle), p.id))
			r.goIdle(p)
		default:
			due = min(due, max(p.heardAt+after, now+after/16))
		}
	}
	switch {
	case r.unlisted != nil:
		away = fmt.Errorf("list the partitions: %w", r.unlisted)
	case absent > 1:
		away = fmt.Errorf("%w (and %d more partitions)", away, absent-1)
	case !r.listed && now >= r.freeAt+silence:
		away = fmt.Errorf("the partitions are not listed after %d s", int((now - r.freeAt).Seconds()))
	}
	r.task.Away(away)
	if r.busy > 0 || away != nil {
		due = min(due, now+reviewEvery)
	}
	r.reviewAt = due
}

// absent returns why a partition has no batch for too long; nil if it has, or has caught up.
func (r *reader) absent(p *partition) error {
	silent := r.task.Now() - p.heardAt
	switch {
	case p.away != nil:
		return fmt.Errorf("%s: %w", r.label(p), p.away)
	case len(p.batches) > 0 && r.lister != nil: // a recorded turn may wait for the rest
	case !p.caughtUp && silent >= silence:
		return fmt.Errorf("%s has not answered for %d s", r.label(p), int(silent.Seconds()))
	}
	return nil
}

// A line is the partitions that wait for a turn. The one that is furthest behind in event time goes
// first, so that few windows are open while a backlog is read; among equals, the one that came first.
type line struct {
	places  []place
	tickets uint64
}

type place struct {
	mark   int64
	ticket uint64
	of     *partition
}

func (l *line) offer(p *partition) {
	if p.lined || len(p.batches) == 0 {
		return
	}
	p.lined = true
	l.tickets++
	l.places = append(l.places, place{p.clock.Last, l.tickets, p})
	heap.Fix(l, len(l.places)-1)
}

// next returns the partition whose turn it is; nil if none has a batch.
func (l *line) next() *partition {
	if len(l.places) == 0 {
		return nil
	}
	p := l.places[0].of
	heap.Pop(l)
	p.lined = false
	return p
}

// These implement heap.Interface. Push and Pop pass no value, since that would be allocated.

func (l *line) Len() int      { return len(l.places) }
func (l *line) Swap(i, j int) { l.places[i], l.places[j] = l.places[j], l.places[i] }
func (l *line) Push(any)      {}

func (l *line) Pop() any {
	l.places = slices.Delete(l.places, len(l.places)-1, len(l.places))
	return nil
}

func (l *line) Less(i, j int) bool {
	a, b := &l.places[i], &l.places[j]
	return a.mark < b.mark || a.mark == b.mark && a.ticket < b.ticket
}
