package source

import (
	"context"
	"errors"
	"io"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/spout"
)

// A reader is one task's part of a Source. Each call of Next makes or repeats reads.
type reader struct {
	table
	open   func(bolt.Task) (*Input, error)
	values reflect.Type // []T
	out    emitFunc
	input  Input // zero until Open
	self   bolt.Task

	// From the first call of Next on.
	task   reading.Task
	steps  reading.Steps
	settle func() // see reading.Steps; nil: there is no event time
	wake   func()
	ctx    context.Context // of the goroutines
	stop   context.CancelFunc
	others sync.WaitGroup

	inbox   inbox
	spare   []*Batch
	waiting []*partition // to be begun, oldest first
	opened  atomic.Int32 // partitions that are begun and have not ended
	overdue atomic.Bool  // a fetcher has become so since the last review
	busy    int          // partitions that could be read, and are not quiet

	read []byte

	emitting *Batch
	running  func() (where string, raw []byte) // its record; see reading.Blame

	lister   *lister       // nil while reads are repeated
	unlisted error         // the outage of the last listing
	fatal    error         // see fail
	freeAt   time.Duration // when the lister began
	line     line
	reviewAt time.Duration
	backlog  backlogGauge

	reports, releases teller
}

func newReader(s Source, values any, out emitFunc) *reader {
	r := &reader{table: table{positions: s.Positions}, open: s.Open, values: reflect.TypeOf(values).Elem(), out: out}
	r.running = func() (string, []byte) { return r.emitting.record() }
	r.reset()
	return r
}

// Open implements spout.Opener.
func (r *reader) Open(ctx bolt.Context) error {
	r.self = ctx.Task()
	r.self.Parallel = max(1, r.self.Parallel)
	in, err := r.open(r.self)
	if err != nil {
		return err
	}
	r.input = *in
	r.markGrouped()
	r.reports.tell, r.reports.what = in.Can.Report, "the source cannot report its positions, will retry"
	r.releases.tell, r.releases.what = in.Can.Release, "the source cannot release its input, will retry"
	return nil
}

// ReaderCapabilities implements reading.Capable.
func (r *reader) ReaderCapabilities() reading.Capabilities {
	can := reading.Capabilities{
		CaughtUp: r.CaughtUp, Sizing: r.Sizing,
		Refill: r.Refill, ForgetTime: r.ForgetTime, PassGone: r.PassGone,
	}
	if r.reports.tell != nil || r.releases.tell != nil {
		can.Release = r.Release
		can.Stored = func(at []byte) { r.pass(&r.reports, at) }
	}
	return can
}

// Position implements stream.Reader.
func (r *reader) Position(dst []byte) []byte {
	dst, err := r.appendPosition(dst, r.self.Parallel)
	if err != nil {
		panic(err)
	}
	return dst
}

// Seek implements stream.Reader.
func (r *reader) Seek(at []byte) error {
	if r.task != nil {
		return errors.New("connect: Seek after Next")
	}
	if err := r.decode(at, r.self.Parallel); err != nil {
		return err
	}
	return r.refuseEnded()
}

func (r *reader) next(ctx context.Context) error {
	if r.input.Of == nil {
		return errors.New("connect: Next before Open")
	}
	if r.task == nil {
		r.start(ctx)
	}
	if r.lister == nil {
		read, free := r.task.Recorded()
		if read != "" {
			r.collect()
			return r.repeat(read)
		}
		if !free {
			return spout.ErrIdle
		}
		if err := r.goOn(); err != nil {
			return err
		}
	}
	r.collect()
	return r.choose()
}

func (r *reader) start(ctx context.Context) {
	r.task, r.steps = reading.TaskOf(ctx), reading.StepsOf(ctx)
	r.wake = r.task.Waker()
	r.ctx, r.stop = context.WithCancel(WithUnits(ctx, r.self, r.units))
	if r.steps.Assign != nil {
		// Partitions that have come from other tasks may be ahead of the watermark. A call that ends
		// the input must not emit.
		if r.settle = r.steps.Assign(r.clocks); r.left > 0 || !r.final {
			r.settle()
		}
	}
	if r.input.Can.Learn != nil {
		r.input.Can.Learn(r.ctx, (&lister{of: r}).known())
	}
	for _, p := range r.all {
		r.admit(p)
	}
	r.beginWaiting()
}

// WithUnits returns the context for the decoders of a task that stores units in its position.
func WithUnits(ctx context.Context, task bolt.Task, u *reading.Units) context.Context {
	return reading.WithUnits(ctx, task.Topology+" "+task.Alias.Operator, u)
}

// admit lets a partition be begun, unless it has ended or waits for another.
func (r *reader) admit(p *partition) {
	if p.after != nil {
		r.count(p.after)
	} else if !p.ended {
		r.waiting = append(r.waiting, p)
		r.count(p)
	}
}

// count keeps busy up to date after a change of a partition.
func (r *reader) count(p *partition) {
	switch busy := !p.ended && p.after == nil && !p.quiet(); {
	case busy && !p.busy:
		p.busy, r.busy = true, r.busy+1
	case !busy && p.busy:
		p.busy, r.busy = false, r.busy-1
	}
}

// beginWaiting begins as many partitions as may be open. They are counted first, so that the first
// batches are no larger than the later ones.
func (r *reader) beginWaiting() {
	var begun []*partition
	for r.listed && len(r.waiting) > 0 && (r.atOnce == 0 || int(r.opened.Load()) < r.atOnce) {
		p := r.waiting[0]
		r.waiting[0], r.waiting = nil, r.waiting[1:]
		if p.fetcher == nil && !p.ended {
			r.opened.Add(1)
			begun = append(begun, p)
		}
	}
	for i, p := range begun {
		if r.begin(p); i%64 == 63 {
			runtime.Gosched() // else thousands of goroutines would have their stacks at once
		}
	}
}

// collect takes the batches that have come.
func (r *reader) collect() {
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
func (r *reader) tidy(p *partition) {
	for len(p.batches) > 0 {
		b := p.batches[0]
		if b.taken < b.Len {
			p.caughtUp = false
			r.setAway(p, nil)
			break
		}
		if b.Moved && (b.taken == 0 || b.last.Offset > p.at.Offset || b.err == io.EOF) {
			r.move(p, b.last)
		}
		if b.err != nil && !isOutage(b.err) {
			break
		}
		p.caughtUp, p.heardAt = !b.Moved && b.err == nil, r.task.Now()
		p.passed = p.passed || p.caughtUp
		r.setAway(p, b.err)
		if after := r.task.IdleAfter(); p.caughtUp && !p.idle && after > 0 {
			r.reviewAt = min(r.reviewAt, p.heardAt+after)
		}
		p.batches = slices.Delete(p.batches, 0, 1)
		p.fetcher.recycle(b)
	}
	r.count(p)
	if r.lister != nil {
		r.line.offer(p)
	}
}

func (r *reader) setAway(p *partition, reason error) {
	if reason != nil && p.away == nil {
		r.reviewAt = min(r.reviewAt, r.task.Now()+reviewSoon)
	}
	p.away = reason
}

// emit emits up to so many records of a partition's first batch, and returns how many they were.
func (r *reader) emit(p *partition, most int, yield *atomic.Bool) (n int, err error) {
	r.activate(p)
	r.clocks.Current = &p.clock
	r.steps.Blame.Partition = p.name
	b := p.batches[0]
	from, to := b.taken, min(b.Len, b.taken+most)
	if len(b.rejects) > 0 && b.rejects[0].index == from {
		if err := b.rejects[0].apply(r.task, r.steps, "records"); err != nil {
			return 0, err
		}
		b.rejects, b.taken = b.rejects[1:], from+1
	} else {
		if len(b.rejects) > 0 {
			to = min(to, b.rejects[0].index)
		}
		if err := r.emitValues(b, to, yield); err != nil {
			return 0, err
		}
	}
	r.move(p, positionOf(b.next.Index(b.taken-1)))
	return b.taken - from, nil
}

// emitValues emits the values of a batch up to an index. It ends early at one that the steps blame on its record.
func (r *reader) emitValues(b *Batch, to int, yield *atomic.Bool) (err error) {
	blame := r.steps.Blame
	r.emitting, blame.Record = b, r.running
	r.out(b.values.Addr().Interface(), &b.taken, to, yield, blame)
	if r.emitting, blame.Record = nil, nil; blame.Fault != nil {
		where, raw := b.record()
		fault := blame.Fault
		blame.Fault = nil
		err = Reject(r.task, r.steps, "records", where, raw, fault)
	}
	b.taken++
	return err
}

// Close implements io.Closer.
func (r *reader) Close() error {
	if r.stop != nil {
		r.stop()
	}
	for _, p := range r.all {
		if p.fetcher != nil {
			p.fetcher.stop()
		}
	}
	if r.task != nil && r.wake == nil { // a repeatable run
		r.reports.close()
		r.releases.close()
	} else {
		r.others.Go(r.reports.close)
		r.others.Go(r.releases.close)
		guard.Join(&r.others)
	}
	return guard.Close(r.input.Of)
}
