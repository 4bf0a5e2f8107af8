package savepoint

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/tuple"
)

// A Writer turns the entries of one task into blocks. One goroutine at a time uses it.
type Writer struct {
	Options
	lanes  map[string]*laneOut
	last   *laneOut
	record []byte
}

// Options describe a Writer.
type Options struct {
	Task          string // its alias
	Number, Tasks int    // the task's, and how many its plan has
	Writer        uint64 // tells this writer from another one of the same task
	MaxBlock      int    // in bytes; 0 or more than 128 KiB: that
	Put           func(block []byte)
}

const maxBlock = 128 << 10

type laneOut struct {
	step, table, form string
	pending           []byte
	blocks            uint64
	entries, bytes    int64
}

// NewWriter begins with the head of a task, whose steps m lists.
func NewWriter(m *Manifest, o Options) *Writer {
	if o.MaxBlock == 0 || o.MaxBlock > maxBlock {
		o.MaxBlock = maxBlock
	}
	o.MaxBlock = max(1, o.MaxBlock-blockOverhead)
	w := &Writer{Options: o, lanes: map[string]*laneOut{}}
	w.note(head{*m, o.Task, o.Tasks})
	return w
}

func (w *Writer) lane(step string) *laneOut {
	if w.last == nil || w.last.step != step {
		if w.last = w.lanes[step]; w.last == nil {
			w.last = &laneOut{step: step}
			w.lanes[step] = w.last
		}
	}
	return w.last
}

func (w *Writer) note(v any) {
	text, _ := json.Marshal(v) // it has only texts, numbers and a time of today
	l := w.lane("")
	w.append(l, text)
	w.flush(l, 1)
}

// Add adds an entry. It keeps nothing of it.
func (w *Writer) Add(e *Entry) {
	l := w.lane(e.Step)
	if l.entries == 0 || l.table != e.Table || l.form != e.Form {
		l.table, l.form = e.Table, e.Form
		w.append(l, stored.AppendText(stored.AppendText([]byte{flagTable}, e.Table), e.Form))
	}
	b := append(w.record[:0], byte(e.Scope)|byte(e.Claim)<<claimShift)
	if e.Revises {
		b[0] |= flagRevises
	}
	if e.Gone {
		b[0] |= flagGone
	}
	if e.Hash != tuple.Hash(e.Key) {
		b[0] |= flagHash
		b = binary.AppendUvarint(b, e.Hash)
	}
	b = binary.AppendUvarint(stored.AppendText(b, e.Key), uint64(len(e.Notes)))
	for _, n := range e.Notes {
		b = binary.AppendVarint(b, n)
	}
	w.record = append(b, e.Value...)
	l.entries, l.bytes = l.entries+1, l.bytes+int64(len(w.record))
	w.append(l, w.record)
}

func (w *Writer) append(l *laneOut, record []byte) {
	if l.pending = stored.AppendText(l.pending, record); len(l.pending) >= w.MaxBlock {
		w.flush(l, w.MaxBlock)
	}
}

// flush puts blocks of a lane for as long as it has so many bytes.
func (w *Writer) flush(l *laneOut, least int) {
	rest := l.pending
	for len(rest) >= least {
		n := min(len(rest), w.MaxBlock)
		b := block{task: uint64(w.Number), writer: w.Writer, number: l.blocks, step: l.step, bytes: rest[:n]}
		l.blocks, rest = l.blocks+1, rest[n:]
		w.Put(b.encode())
	}
	l.pending = l.pending[:copy(l.pending, rest)]
}

// Flush puts the blocks that are not full.
func (w *Writer) Flush() {
	for _, step := range slices.Sorted(maps.Keys(w.lanes)) {
		w.flush(w.lanes[step], 1)
	}
}

// End ends what the task writes. M lists its steps as they are now.
func (w *Writer) End(m *Manifest) {
	w.Flush()
	e := end{*m, map[string]uint64{}}
	for i := range e.Steps {
		if s, l := &e.Steps[i], w.lanes[e.Steps[i].Name]; l != nil {
			e.Blocks[s.Name], s.Entries, s.Bytes = l.blocks, l.entries, l.bytes
		}
	}
	if l := w.lanes[FlightLane]; l != nil {
		e.Blocks[FlightLane] = l.blocks
	}
	w.note(e)
}
