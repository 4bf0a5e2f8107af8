package inspect

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
)

// positions puts a row for each partition that one task of a source reads, or one for the task.
func (t *table) positions(e *savepoint.Entry, put func(Row) bool) bool {
	task := int64(uint32(e.Hash))
	if len(e.Notes) > 0 {
		task = e.Notes[0]
	}
	at := positionOf(e)
	rows, ok := partitions(at)
	if !ok || t.Name == "Position()" {
		row := Row{Key: textJSON(fmt.Sprint("task ", task))}
		if row.Value, ok = place(at); !ok || t.Name == "Position()" {
			row.Value, row.Note = hexJSON(at), "only the source can read its position: it is shown as bytes"
		}
		rows = []Row{row}
	}
	for _, row := range rows {
		if row.Kind, row.State = kindPosition, t.title; !put(row) {
			return false
		}
	}
	return true
}

func positionOf(e *savepoint.Entry) []byte {
	r := stored.Reader{B: e.Value} // a []byte of package state
	r.Byte()
	at := r.Text()
	if r.Bad || len(r.B) > 0 {
		at = e.Value
	}
	return at
}

// partitions reads what a task of a source of package connect leaves.
func partitions(left []byte) (all []Row, ok bool) {
	ok = source.Inspect(left, func(name string, at json.RawMessage, ended bool) {
		row := Row{Key: textJSON(name), Value: plainJSON(at)}
		if ended {
			row.Note = "it has ended"
		}
		all = append(all, row)
	})
	return all, ok
}

// place reads what a task of spout.Generate, files.Lines or a source of package jetstream leaves.
func place(left []byte) (value json.RawMessage, ok bool) {
	form, rest, _ := bytes.Cut(left, []byte(" "))
	r := stored.Reader{B: rest}
	switch string(form) {
	case "generate":
		r.Uvarint()
		value = fmt.Appendf(nil, `{"next":%d}`, r.Uvarint())
	case "jetstream":
		_, _, _, _, _, _ = r.Byte(), r.BigEndian(8), r.BigEndian(8), r.Uvarint(), r.Uvarint(), r.Uvarint() // the stream, tasks, the range
		value = fmt.Appendf(nil, `{"next_sequence":%d}`, r.Uvarint())
	case "files.Lines":
		if version, _, _ := r.Byte(), r.Uvarint(), r.Byte(); version != stored.FilesPosition { // tasks, the kind of list
			return nil, false
		}
		value = fmt.Appendf(nil, `{"file":%d,"offset":%d}`, r.Uvarint(), r.Uvarint())
	}
	return value, value != nil && !r.Bad
}
