package sim

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/eventtime"
)

// A topic is the input of a source with partitions. Its records arrive by the world's time, so each
// incarnation finds other batches, in another order.
type topic struct {
	partitions []*partition
	finalAt    uint64 // ms from which the listing is final
	atOnce     int
	downUntil  uint64 // List fails until then
}

// A partition has one entry for each offset. Times without a unit are ms of the world's.
type partition struct {
	name, group string
	after       *partition
	entries     []entry
	foundAt     uint64
	endsAt      uint64
	latest      bool // a first listing begins it behind what has arrived

	downUntil uint64
	starts    []int        // that first listings have given
	read      int          // how far any incarnation has read it
	opened    bool         // any incarnation has, but for those of a plan that was given up
	tried     bool         // such a plan has
	released  int          // how far; see connect.Releaser
	gone      bool         // it is listed no more
	expired   int          // the offset before which a restore finds nothing
	deleted   bool         // it finds nothing at all
	rested    map[int]bool // offsets at which a reader has had nothing for IdleAfter
}

type entry struct {
	kind    entryKind
	arrives uint64
	at      int64 // event time; in order within itemLate
}

type entryKind uint8

const (
	valueEntry entryKind = iota
	rejectedEntry
	skippedEntry
)

// draw draws the input. It arrives during the faulty phase, of which a step takes about 0.2 ms.
func (k *partitioned) draw() {
	r, s := k.rand, &k.w.scenario
	span, live := 1+s.Steps/6, r.IntN(3) > 0
	if k.w.has(Move) { // it outlasts the faults
		span, live = 8*span, true
	}
	grows, latest := live && r.IntN(2) == 0, live && k.exact() && r.IntN(3) == 0
	var at time.Duration // of the last entry; a partition that continues another goes on from there
	for i := range 1 + r.IntN(6) {
		p := &partition{name: fmt.Sprint("p", i), rested: map[int]bool{}, starts: []int{0}}
		if grows && r.IntN(2) == 0 {
			p.foundAt = uint64(r.IntN(span))
		}
		if i > 0 && r.IntN(4) == 0 {
			p.after = k.partitions[i-1]
			p.group, p.foundAt = p.after.group, max(p.foundAt, p.after.foundAt)
		} else {
			p.group, at = fmt.Sprint("g", r.IntN(4)), time.Duration(r.IntN(2000))*time.Millisecond
		}
		if p.latest = latest && p.foundAt == 0; p.latest {
			p.starts = nil
		}
		p.endsAt = p.foundAt
		n := r.IntN(1 + s.Tuples)
		for range n {
			if live && r.IntN(6) == 0 {
				p.endsAt += uint64(r.IntN(1 + 12*span/n))
			}
			at += time.Duration(r.IntN(2 * int(itemEvery)))
			e := entry{arrives: p.endsAt, at: int64(at) - r.Int64N(int64(itemLate))}
			if kind := entryKind(r.IntN(12)); kind == skippedEntry || kind == rejectedEntry && !p.latest {
				e.kind = kind
			}
			p.entries = append(p.entries, e)
		}
		if live {
			p.endsAt += uint64(r.IntN(1 + span/4))
			k.finalAt = max(k.finalAt, p.foundAt, uint64(r.IntN(span)))
		}
		k.partitions = append(k.partitions, p)
	}
	if r.IntN(4) == 0 {
		k.atOnce = 1 + r.IntN(2)
	}
}

// now returns the time by which the input arrives. It hurries when the faults have ended.
func (k *partitioned) now() uint64 {
	if w := k.w; !w.faulty {
		return w.now + 15*(w.now-w.deploy.quietAt)
	}
	return k.w.now
}

func (t *topic) named(name string) *partition {
	return t.partitions[slices.IndexFunc(t.partitions, func(p *partition) bool { return p.name == name })]
}

// arrived returns how many entries there are at a time.
func (p *partition) arrived(now uint64) (n int) {
	for n < len(p.entries) && p.entries[n].arrives <= now {
		n++
	}
	return n
}

// nextValue returns the offset of the first value from an offset on, or the end.
func (p *partition) nextValue(from int) int {
	for from < len(p.entries) && p.entries[from].kind != valueEntry {
		from++
	}
	return from
}

// newest returns the latest event time before an offset.
func (p *partition) newest(before int) int64 {
	at := int64(none)
	for _, e := range p.entries[:before] {
		at = max(at, e.at)
	}
	return at
}

// A topicInput is one incarnation's access to the topic. It also checks that task's watermark.
type topicInput struct {
	*partitioned
	in      *instance
	earlier *topicInput // of the same incarnation
	readers int
	next    map[*partition]int // of those that hold its event time: behind the last value that it has emitted
	mark    eventtime.Moment
	marked  bool
}

func (k *partitioned) newInput(bolt.Task) (connect.Input[record, connect.Offset], error) {
	x := &topicInput{partitioned: k, in: k.w.running, next: map[*partition]int{}}
	if x.in != nil { // else the topology is being built
		x.earlier, x.in.reads = x.in.reads, x
	}
	return x, nil
}

// down returns the error of a part of the outside, which is away for some time now and then.
func (k *partitioned) down(until *uint64, oneIn int) error {
	w := k.w
	switch {
	case !w.faulty || !w.has(Outage):
		return nil
	case w.now < *until:
	case w.luck.IntN(oneIn) > 0:
		return nil
	case w.luck.IntN(8) == 0:
		return errOutage // not declared as one, so the task restarts
	default:
		*until = w.now + uint64(w.luck.IntN(60))
	}
	return bolt.Outage(errOutage)
}

// List implements connect.Input.
func (x *topicInput) List(_ context.Context, known connect.Known[connect.Offset]) (l connect.Listing[connect.Offset], err error) {
	w := x.w
	x.check()
	if err := x.down(&x.downUntil, 5); err != nil {
		return l, err
	}
	l.Final, l.AtOnce = w.parts.now() >= x.finalAt, x.atOnce
	for _, p := range x.partitions {
		// As a file is removed when it has been released. A log that has lost records needs it again.
		p.gone = p.gone || known.Ended[p.name] && p.released == len(p.entries) && p.released > 0 && !w.has(destructive)
		if w.parts.now() < p.foundAt || p.gone {
			continue
		}
		listed := connect.Partition[connect.Offset]{Name: p.name, Group: p.group, End: int64(p.arrived(w.parts.now()))}
		if p.after != nil {
			listed.After = p.after.name
		}
		at, has := known.Positions[p.name]
		if !has && known.Mine(p.group) && p.latest {
			x.begin(p, known.First)
			at = connect.Offset(listed.End)
		}
		listed.Start = at
		if _, holds := x.next[p]; !holds && known.Mine(p.group) && p.after == nil {
			x.next[p] = int(at)
		}
		l.Partitions = append(l.Partitions, listed)
	}
	return l, nil
}

// begin notes where a partition is begun "from the latest". That is decided once.
func (x *topicInput) begin(p *partition, first bool) {
	if w := x.w; !x.in.zombie && !w.has(forgets) && (!first || p.opened) {
		w.violate("I1", "%v begins %s at its latest record again, after %v", x.in.task.Alias, p.name, p.starts)
	}
	again := p.tried && !x.in.zombie && !x.w.onProbation()
	x.w.reach(listedAgain, again)
	x.w.reach(listedLater, again && x.plans > 2)
	p.starts = append(p.starts, p.arrived(x.now()))
}

// Open implements connect.Input.
func (x *topicInput) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[record, connect.Offset], error) {
	w, p, alias := x.w, x.named(name), x.in.task.Alias
	x.check()
	if _, holds := x.next[p]; !holds {
		x.next[p] = int(at)
	}
	if p.opened = true; int(at) < p.released && !x.in.zombie && !w.damaged {
		w.violate("I11", "%v reads %s from %d on, which was released up to %d", alias, name, at, p.released)
	}
	if p.deleted || int(at) < p.expired {
		w.violate("I17", "%v reads %s from %d on, which is gone", alias, name, at)
	}
	if i := p.nextValue(int(at)); x.changes && i < p.read && !x.in.zombie && x.in.core.Status().Replaying {
		x.changes, x.removed, p.entries[i].kind = false, name, skippedEntry
		w.event("removed", alias, x.in.inc, fmt.Sprintf("%s#%d", name, i))
	}
	if err := x.down(&p.downUntil, 10); err != nil {
		return nil, err
	}
	if int(at) == len(p.entries) && w.parts.now() >= p.endsAt {
		return nil, io.EOF
	}
	if x.readers++; x.atOnce > 0 && x.readers > x.atOnce && !x.in.core.Status().Recovery.Restored {
		w.violate("I9", "%v has %d partitions open, and AtOnce is %d", alias, x.readers, x.atOnce)
	}
	return &partitionReader{input: x, partition: p, at: int(at)}, nil
}

// Release implements connect.Releaser.
func (x *topicInput) Release(_ context.Context, positions map[string]connect.Offset) error {
	if x.w.onProbation() {
		x.w.violate("I13", "%v releases input while the earlier program may go on", x.in.task.Alias)
	}
	for name, at := range positions {
		p := x.named(name)
		p.released = max(p.released, int(at))
	}
	return nil
}

func (x *topicInput) emitted(v record) {
	x.check()
	x.next[x.named(v.Partition)] = int(v.N) + 1
}

// check holds a watermark that has risen against the partitions that have more values (I12). It may
// pass only one whose reader has had nothing for IdleAfter, and no value since.
func (x *topicInput) check() {
	if !x.windowed || x.in.core == nil {
		return
	}
	mark := x.in.core.EventTime().Now
	rose := x.marked && mark > x.mark
	if x.mark, x.marked = mark, true; !rose {
		return
	}
	for _, p := range x.partitions {
		next, holds := x.next[p]
		from := next
		for from > 0 && p.entries[from-1].kind == skippedEntry { // a restored position may lie behind some, which end no rest
			from--
		}
		if holds && p.passedBy(mark, from) {
			x.w.violate("I12", "the watermark of %v rises to %d, and %s is active at offset %d, time %d", x.in.task.Alias, mark, p.name, from, p.newest(from))
		}
		x.w.reach(idleSkips, from < next && p.passedBy(mark, next))
	}
}

// passedBy reports whether a watermark has passed a partition that is active at an offset.
func (p *partition) passedBy(mark eventtime.Moment, from int) bool {
	to := p.nextValue(from)
	for at := from; at <= to; at++ {
		if p.rested[at] {
			return false
		}
	}
	return to < len(p.entries) && int64(mark)+int64(itemLate) > p.newest(from)
}

type partitionReader struct {
	*partition
	input *topicInput
	at    int
	quiet bool
	since uint64 // when it has become so
}

// Read implements connect.Reader.
func (r *partitionReader) Read(_ context.Context, into *connect.Batch[record, connect.Offset]) error {
	w := r.input.w
	away := w.faulty && w.now < r.downUntil
	err := r.input.down(&r.downUntil, 40)
	to := min(r.arrived(w.parts.now()), r.at+1+w.luck.IntN(1+w.luck.IntN(12)))
	if away {
		to = r.at
	}
	switch after := uint64(w.scenario.idleAfter().Milliseconds()); {
	case to > r.at || err != nil:
		r.quiet = false
	case !r.quiet:
		r.quiet, r.since = true, w.now
	case after > 0 && w.now >= r.since+after:
		r.rested[r.at] = true
	}
	idle := r.at >= to
	for ; r.at < to; r.at++ {
		v, next := record{Partition: r.name, N: int64(r.at), At: r.entries[r.at].at}, connect.Offset(r.at+1)
		switch r.entries[r.at].kind {
		case valueEntry:
			into.Add(v, next)
		case rejectedEntry:
			into.Reject(v.root(), fmt.Append(nil, r.name, " ", r.at), errPoison, next)
		default:
			into.Skip(next)
		}
	}
	r.read = max(r.read, r.at)
	switch {
	case w.scenario.Bug == AwayIdle && bolt.IsOutage(err):
		return nil
	case err == nil && r.at == len(r.entries) && w.parts.now() >= r.endsAt && (idle || w.luck.IntN(2) == 0):
		return io.EOF
	}
	return err
}

// Close implements io.Closer.
func (r *partitionReader) Close() error {
	r.input.readers--
	return nil
}
