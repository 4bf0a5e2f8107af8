package stream

import (
	"fmt"
	"math"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
)

// Event time is in Unix nanoseconds. A window of maxWindow around any time between the years 1750 and 2200 is in their range.
const (
	minTime   = -6942499200 * int64(time.Second)
	maxTime   = 7258118400 * int64(time.Second)
	endOfTime = math.MaxInt64 // of bolt.EndOfTime
)

// unixNano returns a time in Unix nanoseconds, and whether it is in the range of event time. time.Time.UnixNano does not report that.
func unixNano(t time.Time) (int64, bool) {
	s := t.Unix()
	return s*int64(time.Second) + int64(t.Nanosecond()), s >= minTime/int64(time.Second) && s < maxTime/int64(time.Second)
}

// errTime is the error of a value without a proper event time.
func errTime(t time.Time) error {
	if t.IsZero() {
		return fmt.Errorf("event time is the zero time.Time: set it, or filter such values out before")
	}
	return fmt.Errorf("event time %s is not between the years 1750 and 2200: correct it, or filter such values out before", t.Format(time.RFC3339Nano))
}

// A windowing is the windows of one task, whatever their kind. It is not compiled for the types of keys, values, accumulators and results:
// it knows them by their addresses.
type windowing struct {
	windowStep
	x         *instance
	node      *node
	key       *keyer
	of        division
	sliced    *slicing       // tumbling, hopping and calendar windows
	sessions  *sessions      // the others
	combiner  *sliceCombiner // a step that combines has neither
	revisions *revising      // nil if results are told only when they are final
	again     bool           // there is more to do when the value has been added
	next      func(unsafe.Pointer)
	tooLate   func(unsafe.Pointer)
	spare     unsafe.Pointer // room for a value that misses a part of its windows; nil unless CloseIdle may have closed them
	clock
	ready bool           // the books beside the keyed state are made
	text  []byte         // the key of the result that is emitted
	acc   unsafe.Pointer // its accumulator
	none  unsafe.Pointer // the zero accumulator
	out   unsafe.Pointer // the result
	head  resultHead     // where its parts are
}

// A division is the windows of one kind.
type division interface {
	prepare(bolt.Context) error
	find()                 // finds the open windows of a restored task
	advance(now int64)     // closes windows
	end(limit int64) int64 // when the last open window ends that holds a value up to limit; minTime: there is none
	count() int            // how many are open; see eventtime.Windower
}

// A resultHead says where the parts of a Result are, behind its key.
type resultHead struct{ start, end, value uintptr }

func headOf(result *valueType) resultHead {
	return resultHead{result.Field(1).Offset, result.Field(2).Offset, result.Field(3).Offset}
}

// begin returns the accumulator that a value is to be added to; nil if there is none. When that is done and again is set, more must be called.
func (f *windowing) begin(at int64, v unsafe.Pointer) unsafe.Pointer {
	var acc unsafe.Pointer
	if f.clocked {
		at = f.present()
	}
	switch {
	case f.sliced != nil:
		acc = f.sliced.begin(at, v)
	case f.sessions != nil:
		acc = f.sessions.begin(at, v)
	default:
		return f.combiner.begin(at, v)
	}
	if acc == nil {
		f.countLate()
		f.tooLate(v)
	}
	return acc
}

// missed reports a value as late that goes into open windows, too. Other steps may run meanwhile, so the caller must not hold an accumulator.
func (f *windowing) missed(v unsafe.Pointer) {
	f.countLate()
	f.values.set(f.spare, v) // they may change what they get
	f.tooLate(f.spare)
}

// more is called when a value has been added and again is set. It returns the next accumulator that the value is to be added to, or nil.
func (f *windowing) more(v unsafe.Pointer) unsafe.Pointer {
	switch {
	case f.sliced != nil:
		return f.sliced.more(v)
	case f.sessions != nil:
		f.sessions.revise()
	default:
		f.combiner.pass()
	}
	return nil
}

// put emits the result of a window for a key, made of f.acc.
func (f *windowing) put(key string, start, end int64) {
	if f.fill(key, start, end) {
		f.next(f.out)
	}
}

// fill makes the result of a window for a key, of f.acc.
func (f *windowing) fill(key string, start, end int64) bool {
	if !f.decode(key) {
		return false
	}
	from, to := time.Time{}, time.Time{}
	if end != endOfTime {
		from, to = f.windows.in(start), f.windows.in(end)
	}
	*(*time.Time)(unsafe.Add(f.out, f.head.start)), *(*time.Time)(unsafe.Add(f.out, f.head.end)) = from, to
	f.result(unsafe.Add(f.out, f.head.value), f.acc)
	return true
}

// decode reads the key of a result.
func (f *windowing) decode(key string) bool {
	f.text = append(f.text[:0], key...) // a copy: the result may hold a view of it
	if err := f.key.form.Decode(f.text, f.out); err != nil {
		f.x.setErr(bolt.Permanent(err))
		return false
	}
	return true
}

// floorDiv is a/b, rounded down. B is positive.
func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// floorMod is what floorDiv leaves: 0 or more.
func floorMod(a, b int64) int64 { return a - floorDiv(a, b)*b }
