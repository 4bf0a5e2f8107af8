package position

import (
	"encoding/binary"
	"math"
	"slices"
)

// A Mark is how far one task has come in an input of numbered items, such as messages or files.
type Mark struct {
	Next   uint64 // its items with lower numbers are done
	Offset uint64 // how far that item is, if it is the task's; 0: not begun
	More   []byte // what else the source needs to go on there
}

// Passed is what earlier tasks have done of an input that tasks share by remainders. They have come
// unequally far, so the next tasks begin at the least mark, and pass over what is done.
//
// Each element has the marks of all tasks of one plan. There are several if the number of tasks has
// changed again before all marks were passed.
type Passed [][]Mark

// Of reports whether an item is done. If it is not, within is the place to go on at; nil: its beginning.
// The remainder of its key has decided its task.
func (p Passed) Of(key, number uint64) (done bool, within *Mark) {
	for _, marks := range p {
		switch m := &marks[key%uint64(len(marks))]; {
		case number < m.Next:
			return true, nil
		case number == m.Next && m.Offset > 0 && (within == nil || m.Offset > within.Offset):
			within = m
		}
	}
	return false, within
}

// From returns what matters to a task that goes on with a number. It may change p.
func (p Passed) From(number uint64) Passed {
	return slices.DeleteFunc(p, func(marks []Mark) bool {
		return !slices.ContainsFunc(marks, func(m Mark) bool { return number < m.Next || number == m.Next && m.Offset > 0 })
	})
}

// Append appends p for Reader.Passed.
func (p Passed) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(p)))
	for _, marks := range p {
		dst = binary.AppendUvarint(dst, uint64(len(marks)))
		for _, m := range marks {
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, m.Next), m.Offset)
			dst = append(binary.AppendUvarint(dst, uint64(len(m.More))), m.More...)
		}
	}
	return dst
}

// ReadPassed reads what Passed.Append has written, which is not empty.
func ReadPassed(r *Reader) (p Passed) {
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		var marks []Mark
		for k := r.Uvarint(); k > 0 && !r.Bad; k-- {
			marks = append(marks, Mark{r.Uvarint(), r.Uvarint(), slices.Clone(r.Text())})
		}
		p, r.Bad = append(p, marks), r.Bad || len(marks) == 0
	}
	r.Bad = r.Bad || len(p) == 0
	return p
}

// A Handover collects the positions of all tasks of a plan, in their order.
type Handover struct {
	marks   []Mark
	earlier Passed
}

// Add adds the mark of a task, and what that task had yet to pass over.
func (h *Handover) Add(m Mark, earlier Passed) {
	h.marks = append(h.marks, m)
	for _, marks := range earlier {
		same := func(known []Mark) bool {
			return slices.EqualFunc(known, marks, func(a, b Mark) bool { return a.Next == b.Next && a.Offset == b.Offset })
		}
		if !slices.ContainsFunc(h.earlier, same) {
			h.earlier = append(h.earlier, marks)
		}
	}
}

// Passed returns what is done, and the least number that may not be.
func (h *Handover) Passed() (p Passed, least uint64) {
	least = math.MaxUint64
	for _, m := range h.marks {
		least = min(least, m.Next)
	}
	return append(h.earlier, h.marks), least
}

// First returns the first number from least on that has a task's remainder.
func First(least uint64, task, tasks int) uint64 {
	n := uint64(tasks)
	return least + (uint64(task)+n-least%n)%n
}
