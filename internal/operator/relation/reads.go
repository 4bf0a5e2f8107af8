package relation

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/contract"
)

// Readers see the rows of a base table, a group and an output after a whole round; see operator.Past.

// ErrBadRow occurs when a program reads a row that its source could not decode.
var ErrBadRow = errors.New("has a bad row")

const loading = "it is loading"

func (s *base) serve(rows operator.Table) {
	s.past.Closed = s.closed
	s.past.Open = func() bool { return number(s.kept, keyOpen, 0) != 0 }
	served := &operator.Served{Table: rows, Keys: s.Keys, Value: s.Row.Type, Check: s.checkRow}
	if s.EncodedKeys {
		served.Refusal = "its keys have a form that only its connector knows: " +
			"add a table.Serve with the key of a row, and read that"
	}
	s.x.Serves(served)
}

func (s *base) closed() (round int64, why string) {
	if !s.emits() {
		return 0, loading
	}
	return int64(s.x.EventTime()), ""
}

// openRound precedes each edit.
func (s *base) openRound() {
	if !s.open {
		s.open = true
		s.kept.Put(keyOpen, 1)
	}
}

// closeRound follows each watermark.
func (s *base) closeRound() {
	s.open = false
	if s.past.Open() {
		s.kept.Put(keyOpen, 0)
	}
	s.past.Close()
}

// checkRow implements operator.Served.Check. Within a round that concerns a bad row, readers wait for its end.
func (s *base) checkRow(key []byte) error {
	if s.bad == nil || s.bad.Len() == 0 {
		return nil
	}
	var fields []badField
	if key != nil {
		fields = s.badFields(key)
	} else {
		_, _, first := s.bad.From(0)
		fields = *first
	}
	if len(fields) == 0 {
		return nil
	}
	return fmt.Errorf("table %q %w until its source corrects that: %s", s.Name, ErrBadRow, fields[0].Error)
}

// alert shows the bad rows of a table that no step reads. Otherwise the step does at which the table ends.
func (s *base) alert() {
	if s.bad == nil || s.x.IsRead(0) || s.bad.Len() == s.alerted {
		return
	}
	s.alerted = s.bad.Len()
	var first error
	if _, _, fields := s.bad.From(0); fields != nil {
		first = contract.UnusedRow{Text: (*fields)[0].Error}
	}
	s.x.BadRows(s.alerted, first)
}

// closed implements operator.Past.Closed for a step whose tasks must agree on a round.
func (d *derived) closed() (round int64, why string) {
	round = int64(d.x.EventTime())
	if !d.loaded() || d.held.first(round) != 0 {
		return 0, loading
	}
	return round, ""
}

// closed implements operator.Past.Closed. The rows that are served may have the keys of an earlier program.
func (s *outputting) closed() (round int64, why string) {
	d := s.step
	begun := number(s.kept, keyBegun, 0) != 0
	outdated := s.Served != nil && number(d.kept, keyPutOff, 0) == 1 && !s.hasOwnKeys()
	switch {
	case !begun && d.stale(), outdated:
		return 0, "it has a bad row, and no good round of this program's plan and keys"
	case !begun, s.Served != nil && d.redeployed() && s.x.EventTime() != eventtime.End:
		return 0, loading
	}
	return 0, "" // it has one task, and no open round
}

// hasOwnKeys reports whether this program gives the rows the keys that they have. It looks only once.
func (s *outputting) hasOwnKeys() bool {
	if s.keysChecked {
		return s.keysFit
	}
	keyOf, rows := s.NewKey(s.x.Rules()), s.rows.Rows()
	var key []byte
	s.keysFit = true
	for row := rows.From(0); row.Value != nil && s.keysFit; row = rows.From(row.Number + 1) {
		key, _ = keyOf(key[:0], operator.Ref(row.Value))
		s.keysFit = string(key) == row.Text
	}
	s.keysChecked = true
	return s.keysFit
}

// keyText returns a key for a message.
func (s *outputting) keyText(key []byte) string {
	if s.Served == nil {
		return string(key)
	}
	v := reflect.New(s.Served.Type)
	_ = s.Served.Decode(key, operator.Ref(v.UnsafePointer())) // the step has encoded it
	return fmt.Sprint(v.Elem())
}

// serve declares rows that no savepoint holds: each start computes them anew.
func (s *outputting) serve(rows operator.Table) {
	rows.Key = s.Served.Form.Layout()
	s.x.Shows(rows)
	s.x.Serves(&operator.Served{Table: rows, Keys: s.Served.Type, Value: s.Row.Type})
}
