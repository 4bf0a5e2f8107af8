package order

import (
	"encoding/binary"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/timeline"
)

// Deduplicate makes a step that drops the values whose key has passed less than d from their time. Late
// values that it cannot judge go to tooLate.
func Deduplicate(x operator.Host, in Input, d time.Duration, next, tooLate func(operator.Ref)) *operator.Part {
	f := &deduplicating{Order: New(x, in), passed: expiry.Spans{After: int64(d)}, key: in.Key.Keyer(), next: next}
	f.tooLate = tooLate
	p := &operator.Part{Ports: []operator.Push{{At: f.take}}, Prepare: f.prepare, Advance: f.advance, End: f.End,
		Late: f.LateSoFar, Waiting: f.Waiting, Imported: func() { f.advance(timeline.Min) }}
	if in.Releases {
		p.Idle = f.idle
	}
	return p
}

// A deduplicating is a Deduplicate in one task.
//
// A key may have several values that have passed and are remembered: with a long bound, or from a wrong clock. They are
// at least d apart, so each slot of that length holds one at most, and a value has its duplicates in three slots.
type deduplicating struct {
	Order
	passed expiry.Spans    // by the key and the number of the slot
	bulk   *expiry.Periods // on disk these have most of them
	key    *operator.Keyer
	next   func(operator.Ref)
	buf    []byte
	last   int64 // the time of the value that was decided last

	tooLate func(operator.Ref)
}

func (f *deduplicating) prepare(ctx bolt.Context) (err error) {
	if err := f.passed.Open(f.x, ctx); err != nil {
		return err
	}
	if f.bulk, err = expiry.OpenPeriods(f.x, ctx, f.passed.After); err != nil {
		return err
	}
	f.passed.Due.Setting = f.passed.After
	f.x.Exports(f.table())
	return f.Open(ctx)
}

// table exports the times of the values that have passed, without their slots.
func (f *deduplicating) table() operator.Table {
	t := f.passed.Table("passed")
	put, remove, span := t.Import, t.Remove, new(expiry.Span)
	slot := func(key []byte, at int64) (text []byte, other expiry.Span, taken bool) {
		f.buf = binary.BigEndian.AppendUint64(append(f.buf[:0], key...), 0)
		other, taken = f.passed.Keys.Peek(f.slot(at))
		return f.buf, other, taken
	}
	t.Type, t.Notes, t.Identity, t.Find = nil, 1, 1, nil
	if f.bulk != nil {
		t.Bulk = f.bulk
	}
	t.Near = func(key []byte, yield func([]byte)) {
		f.buf = binary.BigEndian.AppendUint64(append(f.buf[:0], key...), 0)
		for i := range int64(3) {
			yield(f.slot(f.last + (i-1)*f.passed.After))
		}
	}
	t.Split = func(r operator.Row, at []int64) ([]byte, operator.Ref) {
		at[0] = (*expiry.Span)(r.Value).Last
		return r.Key()[:len(r.Text)-8], nil
	}
	t.Import = func(key []byte, _ operator.Ref, at []int64) {
		switch text, other, taken := slot(key, at[0]); {
		case !taken && f.bulk.Add(key, at[0]):
		case !taken || other.Last < at[0]: // as in find
			*span = expiry.Span{First: at[0], Last: at[0]}
			put(text, operator.RefTo(span), nil)
		}
	}
	t.Remove = func(key []byte, at []int64) {
		if text, other, taken := slot(key, at[0]); taken && other.Last == at[0] {
			remove(text, nil)
		}
		f.bulk.Remove(key, at[0])
	}
	return t.After(f.find)
}

// find loads the queue of a restored task. If the program has another d now, it moves the values to their slots.
func (f *deduplicating) find() {
	if !f.Restored() {
		return
	}
	if f.bulk.Load(); f.passed.Due.Load() {
		return
	}
	spans := f.passed.Keys
	for was, s := range spans.All() {
		f.buf = append(f.buf[:0], was...)
		if is := f.slot(s.Last); string(is) != was {
			spans.Delete(was)
			if other, ok := spans.Peek(is); !ok || other.Last < s.Last {
				*spans.At(is) = s
			}
		}
	}
	f.passed.Find()
}

// slot ends the key in buf, in its last 8 bytes, with the slot of a time.
func (f *deduplicating) slot(at int64) []byte {
	binary.BigEndian.PutUint64(f.buf[len(f.buf)-8:], uint64(timeline.FloorDiv(at, f.passed.After)))
	return f.buf
}

func (f *deduplicating) take(v operator.Ref) {
	f.find()
	switch at, ok := f.TimeOf(v); {
	case !ok:
	case at < f.Now && f.x.Rules().ReportsAllLateValues():
		f.reject(at, v)
	case f.Sequential || f.Reached(at):
		f.decide(at, v)
	default:
		f.Wait(at, v)
	}
}

// idle decides on all values that wait. Event time stays, so no later value is late because of that.
func (f *deduplicating) idle() {
	f.find()
	for f.Held.Has(timeline.Max) && !f.x.Failed() {
		f.decide(f.Held.Take())
	}
}

// reject drops a late value if it is known to be a duplicate. Any other is reported: its original may be forgotten.
func (f *deduplicating) reject(at int64, v operator.Ref) {
	if !f.isDuplicate(at, v) {
		f.CountLate()
		f.tooLate(v)
	}
}

// decide emits a value unless it is a duplicate.
func (f *deduplicating) decide(at int64, v operator.Ref) {
	if f.isDuplicate(at, v) {
		return
	}
	if !f.bulk.Add(f.buf[:len(f.buf)-8], at) {
		f.passed.Begin(f.slot(at), expiry.Span{First: at, Last: at})
	}
	f.next(v)
}

// isDuplicate reports whether the step remembers a value of the same key that is near in time.
// It leaves the key in buf.
func (f *deduplicating) isDuplicate(at int64, v operator.Ref) bool {
	f.buf = binary.BigEndian.AppendUint64(f.key.Append(f.buf[:0], v), 0)
	d := f.passed.After
	f.last = at
	for _, near := range [...]int64{at, at - d, at + d} {
		if s, ok := f.passed.Keys.Peek(f.slot(near)); ok && at-d < s.Last && s.Last < at+d {
			return true
		}
	}
	return !f.bulk.Times(f.buf[:len(f.buf)-8], at-d+1, at+d-1, func(int64) bool { return false })
}

func (f *deduplicating) advance(now int64) {
	f.find()
	f.Rise(now)
	f.Release(f.decide)
	if now == timeline.End {
		return
	}
	f.bulk.Advance(now)
	for more := true; more; {
		_, more = f.passed.Ended(now)
	}
}
