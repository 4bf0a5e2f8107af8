package stream

import (
	"encoding/binary"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
)

// Deduplicate lets a value pass unless one of its key has passed whose event time is less than d from its own, before
// or after. D is at least a millisecond. A duplicate does not prolong that time: of a key that comes each second, one
// value passes every d. The values keep their event times.
//
// Where one chain of single tasks leads from one source to the step, a value passes at once, and the first to come
// wins. Otherwise values wait for event time and the earliest wins, as if Sort came before. So the result does not
// depend on how far one source is read ahead of another. CloseIdle releases the values when all sources are idle. The
// step has it unasked if a later one would go on then, by its own CloseIdle or with another source.
//
// A value that has passed is forgotten when event time is d past it. A late value is compared with those that are
// remembered, and passes at once if it is no duplicate of these. So a late duplicate of a forgotten value passes again.
//
// The stream must know when its values happened; see AssignTime and TimeBy. With ByProcessingTime the time of a value
// is that of its arrival, and no value waits.
func (k Keyed[K, T]) Deduplicate(name string, d time.Duration) Stream[T] {
	return streamOf[T](k.g.deduplicate(name, d, typeOf[T](), readTime[T]))
}

func (g *grouped) deduplicate(name string, d time.Duration, values *valueType, read timeReader) *output {
	n, out := g.ordered(name, "Deduplicate", values)
	n.state.Kind, n.semantics = meaning.Deduplicate, "no duplicates within "+d.String()
	if d < time.Millisecond || d > maxWindow {
		n.t.reject(name, "Deduplicate(%v): take 1ms to %v", d, maxWindow)
	}
	if n.ports[0].clocked() {
		n.goByClock(hundredth(d))
	} else {
		n.needsTimes(", or ByProcessingTime on the stream to go by the time of the machine")
	}
	n.make = func(x *instance) []push {
		if g.route.err != nil {
			return refusing(x, n, g.route.err)
		}
		f := &deduplicating{ordering: newOrdering(x, n, read), passed: keySpans{after: int64(d)}, key: g.route.keyer(), next: x.push(out).at}
		p := x.part(n)
		p.prepare, p.advance, p.end = f.prepare, f.advance, f.end
		return []push{{at: f.take}}
	}
	return out
}

// A deduplicating is a Deduplicate in one task.
//
// A key may have several values that have passed and are remembered: with a long bound, or from a wrong clock. They are
// at least d apart, so each slot of that length holds one at most, and a value has its duplicates in three slots.
type deduplicating struct {
	ordering
	passed keySpans // by the key and the number of the slot
	key    *keyer
	next   func(unsafe.Pointer)
	buf    []byte
}

func (f *deduplicating) prepare(ctx bolt.Context) error {
	if err := f.passed.open(ctx); err != nil {
		return err
	}
	return f.open(ctx)
}

// find makes the calendar of a restored task. If the program has another d now, it moves the values to their slots.
func (f *deduplicating) find() {
	if !f.restored() {
		return
	}
	spans := f.passed.spans
	for was, s := range spans.All() {
		f.buf = append(f.buf[:0], was...)
		if is := f.slot(s.Last); string(is) != was {
			spans.Delete(was)
			if other, ok := spans.Peek(is); !ok || other.Last < s.Last {
				*spans.At(is) = s
			}
		}
	}
	f.passed.find()
}

// slot ends the key in buf, in its last 8 bytes, with the slot of a time.
func (f *deduplicating) slot(at int64) []byte {
	binary.BigEndian.PutUint64(f.buf[len(f.buf)-8:], uint64(floorDiv(at, f.passed.after)))
	return f.buf
}

func (f *deduplicating) take(v unsafe.Pointer) {
	f.find()
	switch at, ok := f.timeOf(v); {
	case !ok:
	case f.sequential || f.reached(at):
		f.decide(at, v)
	default:
		f.wait(at, v)
	}
}

// decide emits a value unless it is a duplicate.
func (f *deduplicating) decide(at int64, v unsafe.Pointer) {
	f.buf = binary.BigEndian.AppendUint64(f.key.append(f.buf[:0], v), 0)
	d := f.passed.after
	for _, near := range [...]int64{at, at - d, at + d} {
		if s, ok := f.passed.spans.Peek(f.slot(near)); ok && at-d < s.Last && s.Last < at+d {
			return
		}
	}
	f.passed.begin(f.slot(at), keySpan{First: at, Last: at})
	f.next(v)
}

func (f *deduplicating) advance(now int64) {
	f.find()
	f.rise(now)
	f.release(f.decide)
	for more := now != endOfTime; more; {
		_, more = f.passed.ended(now)
	}
}
