package window

import (
	"encoding/binary"
	"math"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// imported closes the windows that a task still had whose time was behind that of another: CloseIdle
// and processing time move each task by itself.
func (f *Task) imported() {
	defer func() { f.emitted = nil }()
	now, ok := f.Kept.Get("now")
	if !ok || f.least >= now {
		return
	}
	f.Set(f.least)
	f.kind.Find()
	if u := f.Revisions; u != nil {
		u.tellUntil(u.event)
	}
	f.kind.Advance(now)
}

// Notes returns what is known of the revisions of an accumulator, for its export.
func (u *Revisions) Notes(number uint64) int64 {
	if u == nil {
		return 0
	}
	n, _ := u.notes.Get(number)
	return operator.Flag(n.Changed) | operator.Flag(n.Shown)<<1
}

// SetNotes imports the result of Notes.
func (u *Revisions) SetNotes(number uint64, of int64) {
	if u != nil {
		u.notes.Put(number, notes{Changed: of&1 != 0, Shown: of&2 != 0})
	}
}

// table exports the accumulators, each with the start of its slice in place of the slot, and
// with the time up to which the windows of its key were emitted.
func (s *slicing) table() operator.Table {
	return operator.Table{Name: "slices", Type: s.States.Type, Notes: 4,
		Export: func(yield func([]byte, operator.Ref, ...int64)) {
			bySlot := make(map[uint64]*slice)
			for _, o := range s.open.AppendRange(nil, math.MinInt64, math.MaxInt64) {
				bySlot[o.slot] = o
			}
			for number, key, acc := s.values.From(0); acc != nil; number, key, acc = s.values.From(number + 1) {
				slot, head := slotOf(key)
				o := bySlot[slot]
				start := s.grid.start(timeline.FloorDiv(o.index, s.per)) + timeline.FloorMod(o.index, s.per)*s.cut
				yield([]byte(key[head:]), acc, start, o.earliest, s.Revisions.Notes(number), s.Now)
			}
		},
		Import: func(key []byte, acc operator.Ref, notes []int64) {
			index := s.indexOf(notes[0])
			slot, ok := s.slots.Get(index)
			if !ok {
				slot = uint64(s.slots.Len())
				s.slots.Put(index, slot)
			}
			if s.earliest != nil {
				if at, ok := s.earliest.Get(index); !ok || notes[1] < at {
					s.earliest.Put(index, notes[1])
				}
			}
			if s.rolling != nil {
				s.emitted[string(key)] = notes[3]
			}
			s.Revisions.SetNotes(s.values.NextNumber(), notes[2])
			s.States.Set(s.values.At(append(binary.AppendUvarint(nil, slot), key...)), acc)
		},
	}
}
