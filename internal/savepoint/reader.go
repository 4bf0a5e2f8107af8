package savepoint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/tuple"
)

// ErrBroken occurs when a task was restored while it wrote, and has begun again.
var ErrBroken = errors.New("a task was restored while it wrote its state")

// A Reader checks the blocks of a savepoint, and turns them into entries. The zero value only checks.
type Reader struct {
	// Steps are those whose blocks it is given; nil: all.
	Steps []string
	// OnHead is called with the steps of each task that has written, before their entries.
	OnHead func(*Manifest) error
	// OnEntry is called with each entry, which is valid during the call.
	OnEntry func(*Entry) error

	Manifest Manifest // of the tasks that have ended
	Task     string   // the alias of the one that has written the entry of OnEntry

	onBlock   func(context.Context, []byte) error // sees each block of Read first; may be nil
	onNote    func(text []byte)                   // sees each head and end that is valid; may be nil
	tasks     map[uint64]*taskIn
	id        string
	of, ended int
	heads     int
	entry     Entry

	// decoded has the heads and ends by their text; may be nil. Each task reads those of all tasks, so
	// the readers of a Start share them, and change nothing in them.
	decoded *sync.Map
}

type taskIn struct {
	name   string // "" before its head
	writer uint64
	ended  bool
	lanes  map[string]*laneIn
}

type laneIn struct {
	blocks      uint64
	pending     []byte
	table, form string
}

// Complete reports whether all tasks have ended.
func (r *Reader) Complete() bool { return r.of > 0 && r.ended == r.of }

// Begun reports whether all tasks have their heads.
func (r *Reader) Begun() bool { return r.of > 0 && r.heads == r.of }

// Read adds blocks until the savepoint is complete.
func (r *Reader) Read(ctx context.Context, from Blocks) error {
	for raw, err := range from.Read(ctx, r.Steps) {
		if err == nil && r.onBlock != nil {
			err = r.onBlock(ctx, raw)
		}
		if err == nil {
			err = r.Add(raw)
		}
		if err != nil || r.Complete() {
			return err
		}
	}
	return r.short()
}

func (r *Reader) short() error {
	return damaged("it is cut short: %d of %d tasks have written all their state", r.ended, max(1, r.of))
}

// Add takes the next block. It passes over one that it has had.
func (r *Reader) Add(raw []byte) error {
	b, err := decodeBlock(raw)
	if err != nil || b.step != "" && !r.reads(b.step) {
		return err
	}
	t := r.tasks[b.task]
	if t == nil {
		if t = (&taskIn{writer: b.writer, lanes: map[string]*laneIn{}}); r.tasks == nil {
			r.tasks = map[uint64]*taskIn{}
		}
		r.tasks[b.task] = t
	}
	l := t.lanes[b.step]
	if l == nil {
		l = new(laneIn)
		t.lanes[b.step] = l
	}
	switch {
	case b.writer != t.writer:
		return fmt.Errorf("%w: %.80s", ErrBroken, t.name)
	case b.number < l.blocks:
		return nil
	case b.number > l.blocks || t.ended || t.name == "" && b.step != "":
		return damaged("block %d of step %.80q, task %.80q, is out of its order", b.number, b.step, t.name)
	}
	l.blocks, r.Task = l.blocks+1, t.name
	rest := append(l.pending, b.bytes...)
	for l.pending = rest; ; {
		record, after, whole := stored.CutText(rest)
		if !whole {
			break
		}
		if rest = after; b.step == "" {
			if err = r.note(b.task, t, record); err == nil && r.onNote != nil {
				r.onNote(record)
			}
		} else {
			err = r.record(b.step, l, record)
		}
		if err != nil {
			return err
		}
	}
	if len(rest) < len(l.pending) {
		l.pending = l.pending[:copy(l.pending, rest)]
	}
	return nil
}

func (r *Reader) reads(step string) bool { return r.Steps == nil || slices.Contains(r.Steps, step) }

// note takes a task's head, or its end.
func (r *Reader) note(number uint64, t *taskIn, text []byte) error {
	if t.name == "" {
		h, ok := decodeNote[head](r.decoded, text)
		if !ok || h.Task == "" || h.Tasks < 1 || number >= uint64(h.Tasks) || r.of > 0 && (h.Tasks != r.of || h.ID != r.id) {
			return damaged("the head of task %d does not belong to it", number)
		}
		r.heads++
		if t.name, r.of, r.id = h.Task, h.Tasks, h.ID; r.OnHead != nil {
			var m Manifest
			m.Add(&h.Manifest)
			return r.OnHead(&m)
		}
		return nil
	}
	e, ok := decodeNote[end](r.decoded, text)
	if t.ended || !ok {
		return damaged("the end of task %.80q cannot be read", t.name)
	}
	for _, s := range append(slices.Clip(e.Steps), Step{Name: FlightLane}) {
		var l laneIn
		if got := t.lanes[s.Name]; got != nil {
			l = *got
		}
		if r.reads(s.Name) && (l.blocks != e.Blocks[s.Name] || len(l.pending) > 0) {
			return damaged("step %.80q, task %.80q, has %d of %d blocks", s.Name, t.name, l.blocks, e.Blocks[s.Name])
		}
	}
	t.ended = true
	r.ended++
	r.Manifest.Add(&e.Manifest)
	return nil
}

// decodeNote reads a note, unless it is known.
func decodeNote[T head | end](known *sync.Map, text []byte) (*T, bool) {
	if known != nil {
		was, _ := known.Load(string(text))
		if note, ok := was.(*T); ok {
			return note, true
		}
	}
	note := new(T)
	ok := json.Unmarshal(text, note) == nil
	if ok && known != nil {
		known.Store(string(text), note)
	}
	return note, ok
}

// record takes a table or an entry.
func (r *Reader) record(step string, l *laneIn, record []byte) error {
	in := stored.Reader{B: record}
	flags := in.Byte()
	if flags == flagTable {
		l.table, l.form = string(in.Text()), string(in.Text())
	} else {
		e := &r.entry
		*e = Entry{Step: step, Table: l.table, Form: l.form, Scope: Scope(flags & scopeBits), Revises: flags&flagRevises != 0, Gone: flags&flagGone != 0, Notes: e.Notes[:0]}
		if e.Claim = keyed.Claim(flags >> claimShift & 3); flags&flagHash != 0 {
			e.Hash = in.Uvarint()
		}
		if e.Key = in.Text(); flags&flagHash == 0 {
			e.Hash = tuple.Hash(e.Key)
		}
		for n := in.Uvarint(); n > 0 && !in.Bad; n-- {
			e.Notes = append(e.Notes, in.Varint())
		}
		e.Value = in.B
	}
	switch {
	case in.Bad || l.table == "":
		return damaged("an entry of step %.80q cannot be read", step)
	case flags == flagTable || r.OnEntry == nil:
		return nil
	}
	return r.OnEntry(&r.entry)
}
