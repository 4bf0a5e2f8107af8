package stream

import (
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/state"
)

// A slicing is the tumbling, hopping or calendar windows of one task. Event time is cut into slices where a window begins or ends, and a value is added
// to the accumulator of its key in its slice:
//
//	Hopping(5s, 2s)   0   1   2   3   4   5   6   7   8   9
//	window 0          ├───────────────────┤
//	window 1                  ├───────────────────┤
//	slice             └─0─┴─1─┴─2─┴─3─┴─4─┴─5─┴─6─┴
//
// Window k begins with slice k·per, and has width slices.
type slicing struct {
	*windowing
	grid    grid
	cut     int64 // where in an interval a window ends, if that is not where others begin
	per     int64 // slices from the beginning of a window to that of the next one
	width   int64 // slices of a window
	rolling *rolling

	values   *untyped                  // the accumulators, by the slot of the slice and the key
	slots    *state.Map[int64, uint64] // of the open slices: numbers as small as can be, for short keys are found faster
	earliest *state.Map[int64, int64]  // of the open slices where CloseIdle may close them; else nil

	open   timeline[*slice] // by their index
	free   calendar         // the slots below unused that no slice has, as numbers
	unused uint64           // the slot after the highest that was ever taken
	first  int64            // the first window that is not closed

	from, to int64  // the times of the last value's slice
	last     *slice // that
	behind   bool   // that has been merged for some window
	partly   bool   // its values are late for some window; known only with earliest
	window   int64  // the first and the last window that is to have the value, if results are told before they are final
	until    int64
	at       int64  // when it happened
	number   uint64 // of the accumulator there
	buf      []byte
	head     int // how much of buf is the slot
}

// A slice is one that holds a value.
type slice struct {
	index    int64
	slot     uint64
	entries  []uint64 // their numbers in the map of values: in the order in which their keys came
	earliest int64    // the time of its earliest value, so that CloseIdle can tell a slice that only a wrong clock has opened; or less, if that is not kept
}

func newSlicing(f *windowing, w Windows) *slicing {
	s := &slicing{windowing: f, grid: w.grid(), per: 1, width: int64(w.size / w.every), cut: int64(w.size % w.every)}
	switch {
	case f.revisions != nil: // each window has a slice of its own, and a value is added to all that hold it
		s.cut, s.width = 0, 1
		f.revisions.open = s.revised
	case s.cut > 0:
		s.per, s.width = 2, 2*s.width+1
	}
	if s.width > 1 {
		s.rolling = &rolling{s: s}
	}
	if w.all() { // all values are at 0
		f.now = 0
	}
	return s
}

func (s *slicing) prepare(ctx bolt.Context) (err error) {
	if err = s.clock.open(ctx); err != nil {
		return err
	}
	if s.values, err = openUntyped(ctx, "values", s.states.Type); err != nil {
		return err
	}
	if s.spare != nil {
		if s.earliest, err = state.Open[int64, int64](ctx, "earliest"); err != nil {
			return err
		}
	}
	if s.slots, err = state.Open[int64, uint64](ctx, "slices"); err != nil || s.rolling == nil {
		return err
	}
	s.rolling.keys, err = state.Open[string, int64](ctx, "keys")
	return err
}

// begin returns the accumulator for a value; nil if it comes too late.
func (s *slicing) begin(at int64, v unsafe.Pointer) unsafe.Pointer {
	if s.revisions != nil {
		return s.beginEach(at, v)
	}
	if (at < s.from || at >= s.to) && !s.enter(at) {
		return nil
	}
	if s.earliest != nil {
		if s.note(at); s.partly {
			s.missed(v)
		}
	}
	s.buf = s.key.append(s.buf[:s.head], v)
	number := s.values.NextNumber()
	acc := s.values.at(s.buf)
	if s.values.NextNumber() != number {
		s.last.entries = append(s.last.entries, number)
		if s.rolling != nil {
			s.rolling.add(s.buf[s.head:], s.last.index)
		}
	}
	if s.behind {
		s.rolling.change(s.buf[s.head:])
	}
	return acc
}

// note takes note of the time of a value in the last slice.
func (s *slicing) note(at int64) {
	if at < s.last.earliest {
		s.last.earliest = at
		s.earliest.Put(s.last.index, at)
	}
}

// enter finds the slice of a time, and opens it if need be. It reports false if all windows that hold it are closed.
func (s *slicing) enter(at int64) bool {
	s.find()
	k := s.grid.last(at)
	if k < s.first {
		return false
	}
	index, from, to := k*s.per, s.grid.start(k), s.grid.start(k+1)
	switch {
	case s.cut == 0:
	case at-from >= s.cut:
		index, from = index+1, from+s.cut
	default:
		to = from + s.cut
	}
	s.use(index)
	s.from, s.to = from, to
	s.behind = s.rolling != nil && index <= s.rolling.last
	s.partly = s.earliest != nil && s.grid.first(at) < s.first
	return true
}

// use makes a slice that of the next value, and opens it if need be.
func (s *slicing) use(index int64) {
	if found := s.open.upTo(index); found != nil && found.at == index {
		s.last = found.value
	} else {
		s.last = &slice{index: index, slot: s.takeSlot(), earliest: math.MinInt64}
		if s.earliest != nil {
			s.last.earliest = endOfTime
		}
		s.slots.Put(index, s.last.slot)
		s.open.put(index, s.last)
	}
	s.buf = binary.AppendUvarint(s.buf[:0], s.last.slot)
	s.head = len(s.buf)
}

// takeSlot returns the least slot that is free.
func (s *slicing) takeSlot() uint64 {
	if len(s.free) == 0 {
		s.unused++
		return s.unused - 1
	}
	slot := s.free[0].number
	s.free.remove()
	return slot
}

// beginEach is begin where results are told before they are final: a value is added to each window that holds it.
func (s *slicing) beginEach(at int64, v unsafe.Pointer) unsafe.Pointer {
	s.find()
	first := s.grid.first(at)
	s.window, s.until, s.at = max(s.first, first), s.grid.last(at), at
	if s.window > s.until {
		return nil
	}
	if first < s.first && s.spare != nil {
		s.missed(v)
	}
	return s.inWindow(v)
}

// more goes on to the next window that holds the value.
func (s *slicing) more(v unsafe.Pointer) unsafe.Pointer {
	s.revisions.changed(due{s.grid.end(s.window), s.number})
	if s.window++; s.window > s.until {
		return nil
	}
	return s.inWindow(v)
}

func (s *slicing) inWindow(v unsafe.Pointer) unsafe.Pointer {
	s.use(s.window)
	s.note(s.at)
	s.buf = s.key.append(s.buf[:s.head], v)
	s.number = s.values.NextNumber()
	acc := s.values.at(s.buf)
	if s.values.NextNumber() != s.number {
		s.last.entries = append(s.last.entries, s.number)
	} else {
		s.number = s.values.Number(s.buf)
	}
	return acc
}

// revised returns what a revision is made of.
func (s *slicing) revised(d due) (key string, start, end int64, acc unsafe.Pointer) {
	number, key, acc := s.values.from(d.number)
	if acc == nil || number != d.number {
		return "", 0, 0, nil
	}
	_, head := slotOf(key)
	return key[head:], s.grid.start(s.grid.first(d.at - 1)), d.at, acc
}

// find finds the open slices of a restored task.
func (s *slicing) find() {
	if s.ready {
		return
	}
	s.ready = true
	s.clock.read()
	s.revisions.read()
	s.first = s.grid.first(s.now)
	bySlot := make(map[uint64]*slice)
	for index, slot := range s.slots.All() {
		o := &slice{index: index, slot: slot, earliest: math.MinInt64}
		if s.earliest != nil {
			if at, ok := s.earliest.Get(index); ok { // else it was opened under earlier rules
				o.earliest = at
			}
		}
		bySlot[slot] = o
		s.open.put(index, o)
		s.unused = max(s.unused, slot+1)
	}
	for slot := range s.unused {
		if bySlot[slot] == nil {
			s.free.add(due{number: slot})
		}
	}
	for number, key, acc := s.values.from(0); acc != nil; number, key, acc = s.values.from(number + 1) {
		slot, _ := slotOf(key)
		bySlot[slot].entries = append(bySlot[slot].entries, number)
		s.revisions.found(due{s.grid.end(bySlot[slot].index), number})
	}
	if s.rolling != nil {
		s.rolling.find()
	}
}

// advance closes the windows that end by then.
func (s *slicing) advance(now int64) {
	s.find()
	if now <= s.now {
		return
	}
	s.clock.set(now)
	for !s.open.empty() {
		k := max(s.first, floorDiv(s.open.least()-s.width+s.per, s.per)) // windows without a value are passed over
		start, end := s.grid.start(k), s.grid.end(k)
		if end > now {
			break
		}
		if s.rolling != nil {
			s.rolling.close(k, start, end)
		}
		s.first = k + 1
		for !s.open.empty() && s.open.least() < s.first*s.per {
			s.close(s.open.upTo(s.open.least()).value, start, end)
		}
		s.from, s.to = 0, 0
	}
	s.first = max(s.first, s.grid.first(now))
}

// end returns when the last open window ends that holds a value up to the time limit.
func (s *slicing) end(limit int64) int64 {
	s.find()
	limit = max(minTime, min(limit, maxTime))
	k := s.grid.last(limit)
	index := k * s.per
	if s.cut > 0 && limit-s.grid.start(k) >= s.cut {
		index++
	}
	for last := s.open.upTo(index); last != nil; last = s.open.upTo(last.at - 1) {
		if last.value.earliest <= limit {
			return s.grid.end(floorDiv(last.at, s.per))
		}
	}
	return minTime
}

// count returns how many accumulators there are: one for each key and slice.
func (s *slicing) count() int { return s.values.Len() }

// close removes a slice. That of a tumbling window is the window, from start to end, and is emitted.
func (s *slicing) close(o *slice, start, end int64) {
	for _, number := range o.entries {
		_, key, acc := s.values.from(number)
		s.states.set(s.acc, acc)
		s.values.Delete(key) // before Result, which may change what a snapshot has still to encode
		s.revisions.closed(number)
		if s.rolling == nil {
			_, head := slotOf(key)
			s.put(key[head:], start, end)
		}
	}
	s.slots.Delete(o.index)
	if s.earliest != nil {
		s.earliest.Delete(o.index)
	}
	s.open.delete(o.index)
	s.free.add(due{number: o.slot})
	o.entries = nil // a roll may still point to the slice
}

// slotOf returns the slot that a key in the map of values begins with, and its size.
func slotOf(key string) (slot uint64, size int) {
	return binary.Uvarint([]byte(key[:min(len(key), binary.MaxVarintLen64)]))
}
