package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/position"
	"github.com/askback/askback/internal/connector/reading"
	"github.com/askback/askback/spout"
)

// A reader is one task's part of a Source. Each call of Next makes or repeats reads (reads.go):
//
//	lister ─── news ────┐                        ┌─► recorded read: repeat.go
//	fetcher ── batches ─┴─► inbox ─► task: Next ─┴─► else the partition that is furthest behind: choose.go
//
// A task without a Waker calls the lister and the fetchers itself, so that its run is repeatable.
type reader[T any, P Position] struct {
	table[T, P]
	open  func(bolt.Task) (Input[T, P], error)
	input Input[T, P]
	self  bolt.Task

	// From the first call of Next on.
	task   reading.Task
	steps  reading.Steps
	settle func() // see reading.Steps; nil: there is no event time
	yield  *atomic.Bool
	wake   func()
	ctx    context.Context // of the goroutines
	stop   context.CancelFunc
	others sync.WaitGroup

	inbox   inbox[T, P]
	spare   []*Batch[T, P]
	waiting []*partition[T, P] // to be begun, oldest first
	opened  atomic.Int32       // partitions that are begun and have not ended
	overdue atomic.Bool        // a fetcher has become so since the last review
	busy    int                // partitions that could be read, and are not quiet

	read []byte

	emitting *Batch[T, P]
	running  func() (where string, raw []byte) // its record; see reading.Blame

	lister   *lister[T, P] // nil while reads are repeated
	unlisted error         // the outage of the last listing
	freeAt   time.Duration // when the lister began
	line     line[T, P]
	reviewAt time.Duration

	reports, releases teller[P]
}

func newReader[T any, P Position](open func(bolt.Task) (Input[T, P], error)) *reader[T, P] {
	r := &reader[T, P]{open: open}
	r.running = func() (string, []byte) { return r.emitting.record() }
	r.reset()
	return r
}

// Open implements spout.Opener.
func (r *reader[T, P]) Open(ctx bolt.Context) error {
	r.self = ctx.Task()
	r.self.Parallel = max(1, r.self.Parallel)
	in, err := r.open(r.self)
	if err != nil {
		return err
	}
	r.input = in
	if to, ok := in.(Reporter[P]); ok {
		r.reports.tell, r.reports.what = to.Report, "the source cannot report its positions, will retry"
	}
	if to, ok := in.(Releaser[P]); ok {
		r.releases.tell, r.releases.what = to.Release, "the source cannot release its input, will retry"
	}
	return nil
}

// Position implements stream.Reader.
func (r *reader[T, P]) Position(dst []byte) []byte {
	dst, err := r.appendPosition(dst, r.self.Parallel)
	if err != nil {
		panic(err)
	}
	return dst
}

// Seek implements stream.Reader.
func (r *reader[T, P]) Seek(at []byte) error {
	if r.task != nil {
		return errors.New("connect: Seek after Next")
	}
	if err := r.decode(at, r.self.Parallel); err != nil {
		return err
	}
	return r.refuseEnded()
}

// Next implements stream.Reader.
func (r *reader[T, P]) Next(ctx context.Context, out func(T)) error {
	if r.input == nil {
		return errors.New("connect: Next before Open")
	}
	if r.task == nil {
		r.start(ctx)
	}
	if r.lister == nil {
		read, free := r.task.Recorded()
		if read != "" {
			r.collect()
			return r.repeat(read, out)
		}
		if !free {
			return spout.ErrIdle
		}
		if err := r.goOn(); err != nil {
			return err
		}
	}
	r.collect()
	return r.choose(out)
}

func (r *reader[T, P]) start(ctx context.Context) {
	r.task, r.steps, r.yield = reading.TaskOf(ctx), reading.StepsOf(ctx), position.Yield(ctx)
	r.wake = r.task.Waker()
	r.ctx, r.stop = context.WithCancel(ctx)
	if r.steps.Assign != nil {
		// Partitions that have come from other tasks may be ahead of the watermark. A call that ends
		// the input must not emit.
		if r.settle = r.steps.Assign(r.clocks); r.left > 0 || !r.final {
			r.settle()
		}
	}
	for _, p := range r.all {
		r.admit(p)
	}
	r.beginWaiting()
}

// admit lets a partition be begun, unless it has ended or waits for another.
func (r *reader[T, P]) admit(p *partition[T, P]) {
	if p.after != nil {
		r.count(p.after)
	} else if !p.ended {
		r.waiting = append(r.waiting, p)
		r.count(p)
	}
}

// count keeps busy up to date after a change of a partition.
func (r *reader[T, P]) count(p *partition[T, P]) {
	switch busy := !p.ended && p.after == nil && !p.quiet(); {
	case busy && !p.busy:
		p.busy, r.busy = true, r.busy+1
	case !busy && p.busy:
		p.busy, r.busy = false, r.busy-1
	}
}

// beginWaiting begins as many partitions as may be open. They are counted first, so that the first
// batches are no larger than the later ones.
func (r *reader[T, P]) beginWaiting() {
	var begun []*partition[T, P]
	for r.listed && len(r.waiting) > 0 && (r.atOnce == 0 || int(r.opened.Load()) < r.atOnce) {
		p := r.waiting[0]
		r.waiting[0], r.waiting = nil, r.waiting[1:]
		if p.fetcher == nil && !p.ended {
			r.opened.Add(1)
			begun = append(begun, p)
		}
	}
	for _, p := range begun {
		r.begin(p)
	}
}

// collect takes the batches that have come.
func (r *reader[T, P]) collect() {
	if r.wake == nil {
		r.fetchAll()
	}
	r.spare = r.inbox.take(r.spare)
	for _, b := range r.spare {
		if p := b.of; !p.ended {
			p.batches = append(p.batches, b)
			r.tidy(p)
		}
	}
	clear(r.spare)
}

// tidy drops the batches of a partition that are done. One with the partition's end, or with an
// error that is no outage, stays: that has a turn of its own.
func (r *reader[T, P]) tidy(p *partition[T, P]) {
	for len(p.batches) > 0 {
		b := p.batches[0]
		if b.taken < len(b.values) {
			p.caughtUp = false
			r.setAway(p, nil)
			break
		}
		if b.moved && (b.taken == 0 || b.last.At() > p.at.At() || b.err == io.EOF) {
			r.move(p, b.last)
		}
		if b.err != nil && !isOutage(b.err) {
			break
		}
		p.caughtUp, p.heardAt = !b.moved && b.err == nil, r.task.Now()
		p.passed = p.passed || p.caughtUp
		r.setAway(p, b.err)
		if after := r.task.IdleAfter(); p.caughtUp && !p.idle && after > 0 {
			r.reviewAt = min(r.reviewAt, p.heardAt+after)
		}
		p.batches = append(p.batches[:0], p.batches[1:]...)
		p.fetcher.recycle(b)
	}
	r.count(p)
	if r.lister != nil {
		r.line.offer(p)
	}
}

func (r *reader[T, P]) setAway(p *partition[T, P], reason error) {
	if reason != nil && p.away == nil {
		r.reviewAt = min(r.reviewAt, r.task.Now()+reviewSoon)
	}
	p.away = reason
}

// emit emits up to so many records of a partition's first batch, and returns how many they were.
func (r *reader[T, P]) emit(p *partition[T, P], most int, yield *atomic.Bool, out func(T)) (n int, err error) {
	r.activate(p)
	r.clocks.Current = &p.clock
	b := p.batches[0]
	from, to := b.taken, min(len(b.values), b.taken+most)
	if len(b.rejects) > 0 && b.rejects[0].index == from {
		if err := r.reject(&b.rejects[0]); err != nil {
			return 0, err
		}
		b.rejects, b.taken = b.rejects[1:], from+1
	} else {
		if len(b.rejects) > 0 {
			to = min(to, b.rejects[0].index)
		}
		if err := r.emitValues(b, to, yield, out); err != nil {
			return 0, err
		}
	}
	r.move(p, b.next[b.taken-1])
	return b.taken - from, nil
}

// emitValues emits the values of a batch up to an index. It ends early at one that the steps blame on its record.
func (r *reader[T, P]) emitValues(b *Batch[T, P], to int, yield *atomic.Bool, out func(T)) (err error) {
	blame := r.steps.Blame
	r.emitting, blame.Record = b, r.running
	for ; ; b.taken++ {
		if out(b.values[b.taken]); b.taken+1 >= to || yield.Load() || blame.Fault != nil || len(blame.Verdicts) > reading.TurnVerdicts {
			break
		}
	}
	if r.emitting, blame.Record = nil, nil; blame.Fault != nil {
		where, raw := b.record()
		x := rejected(b.taken, where, raw, blame.Fault)
		blame.Fault = nil
		err = r.reject(&x)
	}
	b.taken++
	return err
}

// reject applies the source's policy to a record.
func (r *reader[T, P]) reject(x *reject) error {
	cause := fmt.Errorf("%s: %w", x.where, x.cause)
	if r.steps.Reject == nil {
		return bolt.Permanent(&bolt.TupleError{
			Tuple: fmt.Sprintf("%.200q", x.raw),
			Err: fmt.Errorf("%w; to go on without such records, declare DeadLetters[[]byte] or Drop on the source "+
				"(a run that resumes from its log can add only Drop)", cause),
		})
	}
	r.task.GiveUp(x.raw, cause, r.steps.Reject(x.where, x.raw, cause))
	return nil
}

// Close implements io.Closer.
func (r *reader[T, P]) Close() error {
	if r.stop != nil {
		r.stop()
	}
	if r.task != nil && r.wake == nil { // a repeatable run
		for _, p := range r.all {
			if p.fetcher != nil {
				p.fetcher.close()
			}
		}
		r.reports.close()
		r.releases.close()
	} else {
		r.others.Go(r.reports.close)
		r.others.Go(r.releases.close)
		join(&r.others)
	}
	return closed(r.input)
}

// isOutage reports whether an error of a connector is to be waited out.
func isOutage(err error) bool { return bolt.IsOutage(err) && !bolt.IsPermanent(err) }

// failed returns the error of a partition's Read for the task. That of a partition which had caught
// up is new, whatever earlier incarnations have met.
func (p *partition[T, P]) failed(at int64, err error) error {
	if err = failure("partition "+p.name, err); p.passed {
		return err
	}
	return &reading.StuckError{At: fmt.Sprint(p.name, "@", at), Err: err}
}

// failure returns an error of a connector for the task. That must not take it for the end of the
// input, or for a pause, because of what it wraps: a broken connection often is an io.EOF.
func failure(what string, err error) error {
	if !errors.Is(err, io.EOF) && !errors.Is(err, spout.ErrIdle) {
		return fmt.Errorf("%s: %w", what, err)
	}
	flat := fmt.Errorf("%s: %v", what, err)
	if bolt.IsPermanent(err) {
		return bolt.Permanent(flat)
	}
	return flat
}
