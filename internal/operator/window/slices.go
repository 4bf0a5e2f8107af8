package window

import (
	"encoding/binary"
	"math"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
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
	*Task
	grid    grid
	cut     int64 // where in an interval a window ends, if that is not where others begin
	per     int64 // slices from the beginning of a window to that of the next one
	width   int64 // slices of a window
	rolling *rolling
	ready   bool // the indexes beside the keyed state are made

	values   *operator.Map             // the accumulators, by the slot of the slice and the key
	slots    *state.Map[int64, uint64] // of the open slices: numbers as small as can be, for short keys are found faster
	earliest *state.Map[int64, int64]  // of the open slices where CloseIdle may close them; else nil
	entries  *timeline.Queue           // ranges of the numbers of values, by the index of their slice: in the order in which their keys came

	open   timeline.Tree // the index of each as its time, and its slot as its value
	bySlot []*slice      // up to the highest slot that was ever taken
	free   timeline.Tree // those of these slots that no slice has, as numbers
	first  int64         // the first window that is not closed

	from, to int64  // the times of the last value's slice
	last     *slice // that
	behind   bool   // that has been merged for some window
	partly   bool   // its values are late for some window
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
	start    int64 // when it begins
	earliest int64 // the time of its earliest value, so that CloseIdle can tell a slice that only a wrong clock has opened; or less, if that is not kept
}

// Slices returns the tumbling, hopping or calendar windows of a task.
func Slices(f *Task) Kind {
	w := f.Shape
	s := &slicing{Task: f, entries: f.Host.Index().Queue("entries"), grid: w.grid(), per: 1, width: int64(w.Size / w.Every), cut: int64(w.Size % w.Every)}
	switch {
	case f.Revisions != nil: // each window has a slice of its own, and a value is added to all that hold it
		s.cut, s.width = 0, 1
	case s.cut > 0:
		s.per, s.width = 2, 2*s.width+1
	}
	if s.width > 1 {
		s.rolling, f.hops = &rolling{s: s, last: math.MinInt64, bare: true, most: math.MaxInt}, true
	}
	if w.Size == timeline.End { // all values are at 0
		f.Now = 0
	}
	return s
}

func (s *slicing) Prepare(ctx bolt.Context) (err error) {
	if s.values, err = operator.OpenMap(ctx, "values", s.States.Type); err != nil {
		return err
	}
	tables := s.tables()
	s.Host.Exports(tables...)
	if s.rolling == nil {
		s.Serve(tables[0], s.windowOf)
	}
	if s.ClosesEarly() {
		if s.earliest, err = state.Open[int64, int64](ctx, "earliest"); err != nil {
			return err
		}
	}
	if s.slots, err = state.Open[int64, uint64](ctx, "slices"); err != nil || s.rolling == nil {
		return err
	}
	if s.values.Rows().OnDisk() {
		s.rolling.most = int(32 * int64(s.Host.Few()) / s.width)
	}
	s.rolling.keys, err = state.Open[string, int64](ctx, "keys")
	s.Host.Exports(operator.ByKey("keys", s.rolling.keys))
	s.Serve(operator.ByKey("keys", s.rolling.keys).After(s.Find), s.rolling.windowsOf)
	return err
}

// Begin returns the accumulator for a value; nil if it comes too late.
func (s *slicing) Begin(at int64, v operator.Ref) operator.Ref {
	if s.Revisions != nil {
		return s.beginEach(at, v)
	}
	if (at < s.from || at >= s.to) && !s.enter(at) {
		return s.Reject(v)
	}
	if s.earliest != nil {
		s.note(at)
	}
	if s.partly {
		s.Missed(v)
	}
	s.buf = s.Keyer.Append(s.buf[:s.head], v)
	number := s.values.NextNumber()
	acc := s.values.At(s.buf)
	if s.values.NextNumber() != number {
		s.entries.Extend(s.last.index, number)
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
	s.Find()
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
	s.partly = s.reports && s.width > 1 && s.grid.first(at) < s.first
	return true
}

// use makes a slice that of the next value, and opens it if need be.
func (s *slicing) use(index int64) {
	if found, ok := s.open.UpTo(index); ok && found.At == index {
		s.last = s.bySlot[found.Value]
	} else {
		s.last = &slice{index: index, slot: s.takeSlot(), earliest: math.MinInt64}
		if s.earliest != nil {
			s.last.earliest = timeline.End
		}
		s.slots.Put(index, s.last.slot)
		s.add(s.last)
	}
	s.buf = binary.AppendUvarint(s.buf[:0], s.last.slot)
	s.head = len(s.buf)
}

// add adds a slice to the open ones.
func (s *slicing) add(o *slice) {
	s.open.Put(timeline.Item{At: o.index, Value: o.slot})
	for uint64(len(s.bySlot)) <= o.slot {
		s.bySlot = append(s.bySlot, nil)
	}
	s.bySlot[o.slot], o.start = o, s.startOf(o.index)
}

// appendOpen appends the open slices from one index to another, both included.
func (s *slicing) appendOpen(to []*slice, first, last int64) []*slice {
	s.open.Each(first, last, func(it timeline.Item) bool {
		to = append(to, s.bySlot[it.Value])
		return true
	})
	return to
}

// takeSlot returns the least slot that is free.
func (s *slicing) takeSlot() uint64 {
	if slot, ok := s.free.First(); ok {
		s.free.Delete(slot)
		return slot.Number
	}
	return uint64(len(s.bySlot))
}

// beginEach is Begin where results are told before they are final: a value is added to each window that holds it.
func (s *slicing) beginEach(at int64, v operator.Ref) operator.Ref {
	s.Find()
	first := s.grid.first(at)
	s.window, s.until, s.at = max(s.first, first), s.grid.last(at), at
	if s.window > s.until {
		return s.Reject(v)
	}
	if first < s.first && s.reports {
		s.Missed(v)
	}
	return s.inWindow(v)
}

// More goes on to the next window that holds the value.
func (s *slicing) More(v operator.Ref) operator.Ref {
	s.Revisions.changed(timeline.Item{At: s.grid.end(s.window), Number: s.number})
	if s.window++; s.window > s.until {
		return nil
	}
	return s.inWindow(v)
}

func (s *slicing) inWindow(v operator.Ref) operator.Ref {
	s.use(s.window)
	s.note(s.at)
	s.buf = s.Keyer.Append(s.buf[:s.head], v)
	s.number = s.values.NextNumber()
	acc := s.values.At(s.buf)
	if s.values.NextNumber() != s.number {
		s.entries.Extend(s.last.index, s.number)
		return acc
	}
	s.number = s.values.Number(s.buf)
	return s.values.At(s.buf)
}

// Revised returns what a revision is made of.
func (s *slicing) Revised(d timeline.Item) (key string, start, end int64, acc operator.Ref) {
	key, acc = s.values.ByNumber(d.Number)
	if acc == nil {
		return "", 0, 0, nil
	}
	_, head := slotOf(key)
	return key[head:], s.grid.start(s.grid.first(d.At - 1)), d.At, acc
}

// Find finds the open slices of a restored task.
func (s *slicing) Find() {
	if s.ready {
		return
	}
	s.ready = true
	s.Read()
	if s.first = s.grid.first(s.Now); len(s.bySlot) > 0 { // they were imported
		return
	}
	for index, slot := range s.slots.All() {
		o := &slice{index: index, slot: slot, earliest: math.MinInt64}
		if s.earliest != nil {
			if at, ok := s.earliest.Get(index); ok { // else it was opened under earlier rules
				o.earliest = at
			}
		}
		s.add(o)
	}
	for slot, o := range s.bySlot {
		if o == nil {
			s.free.Put(timeline.Item{Number: uint64(slot)})
		}
	}
	if s.entries.Load() {
		return
	}
	for number, key, acc := s.values.From(0); acc != nil; number, key, acc = s.values.From(number + 1) {
		slot, _ := slotOf(key)
		s.entries.Extend(s.bySlot[slot].index, number)
		s.Revisions.Found(timeline.Item{At: s.grid.end(s.bySlot[slot].index), Number: number})
	}
}

// Advance closes the windows that end by then.
func (s *slicing) Advance(now int64) {
	s.Find()
	if now <= s.Now {
		return
	}
	s.Set(now)
	for least, ok := s.open.First(); ok; least, ok = s.open.First() {
		k := max(s.first, timeline.FloorDiv(least.At-s.width+s.per, s.per)) // windows without a value are passed over
		start, end := s.grid.start(k), s.grid.end(k)
		if end > now {
			break
		}
		if s.rolling != nil {
			s.rolling.close(k, start, end)
		}
		s.first = k + 1
		for it, ok := s.open.First(); ok && it.At < s.first*s.per; it, ok = s.open.First() {
			s.close(s.bySlot[it.Value], start, end)
		}
		s.from, s.to = 0, 0
	}
	s.first = max(s.first, s.grid.first(now))
}

// End returns when the last open window ends that holds a value up to the time limit.
func (s *slicing) End(limit int64) int64 {
	s.Find()
	limit = max(timeline.Min, min(limit, timeline.Max))
	for last, ok := s.open.UpTo(s.indexOf(limit)); ok; last, ok = s.open.UpTo(last.At - 1) {
		if s.bySlot[last.Value].earliest <= limit {
			return s.grid.end(timeline.FloorDiv(last.At, s.per))
		}
	}
	return timeline.Min
}

// indexOf returns the slice that holds a time.
func (s *slicing) indexOf(at int64) int64 {
	k := s.grid.last(at)
	if s.cut > 0 && at-s.grid.start(k) >= s.cut {
		return k*s.per + 1
	}
	return k * s.per
}

// Count returns how many accumulators there are: one for each key and slice.
func (s *slicing) Count() int { return s.values.Len() }

// close removes a slice. That of a tumbling window is the window, from start to end, and is emitted.
func (s *slicing) close(o *slice, start, end int64) {
	s.each(o, func(number uint64, key string, acc operator.Ref) {
		s.States.Set(s.Acc, acc)
		s.values.Delete(key) // before Result, which may change what a snapshot has still to encode
		s.Revisions.Closed(number)
		if s.rolling == nil {
			_, head := slotOf(key)
			s.Put(key[head:], start, end)
		}
	})
	s.drop(o)
}

// each yields the accumulators of a slice, for reading.
func (s *slicing) each(o *slice, yield func(number uint64, key string, acc operator.Ref)) {
	s.entries.Each(o.index, o.index, func(it timeline.Item) bool {
		for number := it.Number; number <= it.Number+it.Value; number++ {
			if key, acc := s.values.ByNumber(number); acc != nil { // else an import has removed it
				yield(number, key, acc)
			}
		}
		return true
	})
}

// drop removes a slice that has no accumulators any more.
func (s *slicing) drop(o *slice) {
	s.slots.Delete(o.index)
	if s.earliest != nil {
		s.earliest.Delete(o.index)
	}
	s.open.Delete(timeline.Item{At: o.index})
	s.free.Put(timeline.Item{Number: o.slot})
	for it, ok := s.entries.Find(o.index); ok; it, ok = s.entries.Find(o.index) {
		s.entries.Delete(it)
	}
}

// slotOf returns the slot that a key in the map of values begins with, and its size.
func slotOf(key string) (slot uint64, size int) {
	return binary.Uvarint([]byte(key[:min(len(key), binary.MaxVarintLen64)]))
}
