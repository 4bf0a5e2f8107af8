package relation

import (
	"encoding/binary"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// A Record is an edit of a base table, or the end of a transaction. Its row has the names of its
// fields, since a savepoint may hold it in flight. Package task knows it by its first field.
type Record struct {
	Key   []byte `askback:"table-key"` // of a commit: the deploy that has made it, or nothing
	Row   []byte
	Keep  []byte // the fields, separated by commas, that a put leaves as they are
	Op    uint8
	Table uint32
	Round int64 // before the sequencer, the time of the transaction or 0
	Tasks int64 // of a clear: how many get one
}

const (
	opPut = iota
	opDelete
	opClear
	opCommit
	opFault // Keep is a field, or nothing for the whole row, and Row the text
)

// A Feed makes the records of one input, in one task.
type Feed struct {
	x      operator.Host
	next   func(operator.Ref)
	at     int64
	record Record
	key    []byte
	row    []byte
	err    error // of the value that is being read
}

// A Reading tells what each value of a feed does. Time and Ends may be nil.
type Reading struct {
	Type  *operator.Type
	Edits []func(operator.Ref) error
	Time  func(operator.Ref) time.Time
	Ends  func(operator.Ref) bool
	// Signs has each commit name its deploy. One that an earlier program has left in flight says
	// nothing about the tables that this one has yet to copy.
	Signs bool
	Tied  bool // see tied.go
}

// NewFeed returns the feed of a task. Its key is never nil, which a tuple would tell from an empty one.
func NewFeed(x operator.Host) *Feed { return &Feed{x: x, next: x.Output(0).At, key: []byte{}} }

// Part returns the step's part.
func (f *Feed) Part(r Reading) *operator.Part {
	return &operator.Part{Ports: []operator.Push{{At: func(v operator.Ref) {
		if f.at, f.err = 0, nil; r.Time != nil {
			f.setTime(r.Time(v))
		}
		for i := 0; i < len(r.Edits) && f.err == nil; i++ {
			if err := r.Edits[i](v); err != nil {
				f.err = err
			}
		}
		if f.err != nil {
			f.x.FailValue(f.err, r.Type, v)
		} else if r.Ends != nil && r.Ends(v) {
			if f.key = f.key[:0]; r.Signs {
				f.key = binary.AppendUvarint(f.key, f.x.Deploy())
			}
			f.send(Record{Op: opCommit, Key: f.key})
			if r.Tied && f.x.Rules().EnrichWaits() {
				f.x.Advance(f.at)
			}
		}
	}}}}
}

func (f *Feed) setTime(t time.Time) {
	if at, ok := timeline.Nanos(t); ok {
		f.at = at
	} else if !t.IsZero() {
		f.err = timeline.Invalid(t)
	}
}

func (f *Feed) send(r Record) {
	if f.err == nil {
		r.Round = f.at
		f.record = r
		f.next(operator.RefTo(&f.record))
	}
}

// An Editor makes the records of one table.
type Editor struct {
	*Feed
	table uint32
	keys  operator.KeyType
	rows  *codec.Whole
}

// Editor returns that of a table whose types have been checked.
func (f *Feed) Editor(table uint32, keys operator.KeyType, row reflect.Type) Editor {
	rows, _ := codec.WholeFor(operator.AsSent(row))
	return Editor{f, table, keys, rows}
}

// Put sets the row of a key, but for some of its fields.
func (e *Editor) Put(key, row operator.Ref, keep []string) {
	if e.err == nil {
		e.key = e.keys.Encode(e.key[:0], key)
		e.row, e.err = e.rows.Append(e.row[:0], unsafe.Pointer(row))
		e.send(Record{Op: opPut, Table: e.table, Key: e.key, Row: e.row, Keep: []byte(strings.Join(keep, ","))})
	}
}

// Delete deletes the row of a key.
func (e *Editor) Delete(key operator.Ref) {
	e.key = e.keys.Encode(e.key[:0], key)
	e.send(Record{Op: opDelete, Table: e.table, Key: e.key})
}

// Fail marks a field of the row of a key as bad.
func (e *Editor) Fail(key operator.Ref, field string, why error) {
	if e.err == nil && !e.x.Rules().KeepsBadRows() {
		e.err = why
	}
	e.key = e.keys.Encode(e.key[:0], key)
	e.send(Record{Op: opFault, Table: e.table, Key: e.key, Keep: []byte(field), Row: []byte(newFault(why, "").Text)})
}

// Clear deletes all rows.
func (e *Editor) Clear() { e.send(Record{Op: opClear, Table: e.table}) }
