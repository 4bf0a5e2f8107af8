package window

import (
	"encoding/binary"
	"math"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// behind is the table of each task's event time, with the task's place.
func (f *Task) behind() operator.Table {
	return operator.Table{Name: "behind", Scope: operator.OfStep, Notes: 3,
		Export: func(yield func([]byte, operator.Ref, ...int64)) {
			index, tasks := f.Host.Place()
			yield(nil, nil, f.Now, int64(index), int64(tasks))
		},
		Import: func(_ []byte, _ operator.Ref, notes []int64) {
			if f.least = min(f.least, notes[0]); !f.hops {
				return
			}
			if f.emitted == nil {
				f.emitted = make([]int64, notes[2])
			}
			f.emitted[notes[1]] = notes[0]
		},
	}
}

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

// SetNotes imports the result of Notes, for an accumulator that is due then.
func (u *Revisions) SetNotes(d timeline.Item, of int64) {
	if u == nil {
		return
	}
	n, is := u.notes.Entry(d.Number), notes{Changed: of&1 != 0, Shown: of&2 != 0}
	if is.Changed && !n.Changed {
		u.due.Add(d.At, d.Number)
	}
	*n = is
	u.mend()
}

// RemoveNotes takes back SetNotes.
func (u *Revisions) RemoveNotes(number uint64) {
	if u != nil {
		u.notes.Delete(number)
		u.mend()
	}
}

func (u *Revisions) mend() {
	u.due.Mend(func(number uint64) (int64, bool) {
		n, _ := u.notes.Get(number)
		return timeline.Min, n.Changed
	})
}

// Of tells the revisions whose rows the accumulators are. These have changed for an export when their notes have.
func (u *Revisions) Of(accumulators *keyed.Map) {
	if u != nil {
		u.rows = accumulators
	}
}

// startOf returns when a slice begins.
func (s *slicing) startOf(index int64) int64 {
	return s.grid.start(timeline.FloorDiv(index, s.per)) + timeline.FloorMod(index, s.per)*s.cut
}

// slicesMove is the export and the import of the slices of one task.
type slicesMove struct {
	*slicing
	rows     *keyed.Map
	text     []byte
	start    int64           // of the last entry that was imported
	sizes    map[*slice]int  // how many entries it has
	earliest map[int64]int64 // of all old tasks, by the start of the slice
}

// tables returns that of the accumulators, each with the start of its slice in place of the slot, and that of the slices.
func (s *slicing) tables() []operator.Table {
	m := &slicesMove{slicing: s, rows: s.values.Rows(), sizes: make(map[*slice]int), earliest: make(map[int64]int64)}
	s.Revisions.Of(m.rows)
	return []operator.Table{
		operator.Table{Name: "slices", Type: s.States.Type, Notes: 2, Identity: 1, Rows: m.rows,
			Split: m.split, Find: m.find, Near: m.near, Import: m.put, Remove: m.remove, Done: m.done}.After(s.Find),
		{Name: "earliest", Scope: operator.OfStep, Notes: 2, Identity: 1, Export: m.exportEarliest, Import: m.putEarliest},
	}
}

func (m *slicesMove) all() []*slice { return m.appendOpen(nil, math.MinInt64, math.MaxInt64) }

func (m *slicesMove) split(r operator.Row, notes []int64) ([]byte, operator.Ref) {
	slot, head := slotOf(r.Text)
	notes[0], notes[1] = m.bySlot[slot].start, m.Revisions.Notes(r.Number)
	return r.Key()[head:], operator.Ref(r.Value)
}

func (m *slicesMove) find(key []byte, yield func(operator.Row)) {
	for _, o := range m.all() {
		m.text = append(binary.AppendUvarint(m.text[:0], o.slot), key...)
		yield(m.rows.ByText(m.text))
	}
}

// near guesses that a value goes to the slice of the last one.
func (m *slicesMove) near(key []byte, yield func([]byte)) {
	if m.last != nil {
		m.text = append(binary.AppendUvarint(m.text[:0], m.last.slot), key...)
		yield(m.text)
	}
}

// enter makes the slice that begins then the last one, and returns the text of a key in it.
func (m *slicesMove) enter(start int64, key []byte) []byte {
	if m.last == nil || start != m.start {
		m.start = start
		m.use(m.indexOf(start))
	}
	m.buf = append(m.buf[:m.head], key...)
	return m.buf
}

func (m *slicesMove) put(key []byte, acc operator.Ref, notes []int64) {
	text, number := m.enter(notes[0], key), m.values.NextNumber()
	if m.States.Set(m.values.At(text), acc); m.values.NextNumber() != number {
		m.entries.Extend(m.last.index, number)
		m.sizes[m.last]++
	}
	if m.Revisions != nil {
		m.Revisions.SetNotes(timeline.Item{At: m.grid.end(m.last.index), Number: m.values.Number(text)}, notes[1])
	}
}

func (m *slicesMove) remove(key []byte, notes []int64) {
	text := m.enter(notes[0], key)
	if r := m.rows.ByText(text); r.Value != nil {
		m.values.Delete(operator.View(text))
		m.Revisions.RemoveNotes(r.Number)
		m.sizes[m.last]--
	}
	if o := m.last; m.sizes[o] == 0 {
		delete(m.sizes, o)
		m.last = nil
		m.drop(o)
	}
}

func (m *slicesMove) exportEarliest(yield func([]byte, operator.Ref, ...int64)) {
	for _, o := range m.all() {
		if m.slicing.earliest != nil {
			yield(nil, nil, o.start, o.earliest)
		}
	}
}

func (m *slicesMove) putEarliest(_ []byte, _ operator.Ref, notes []int64) {
	if at, ok := m.earliest[notes[0]]; !ok || notes[1] < at {
		m.earliest[notes[0]] = notes[1]
	}
}

func (m *slicesMove) done() {
	for _, o := range m.all() {
		o.earliest = math.MinInt64
		if at, ok := m.earliest[o.start]; ok && m.slicing.earliest != nil {
			o.earliest = at
			m.slicing.earliest.Put(o.index, at)
		}
	}
	m.sizes, m.earliest = nil, nil
}
