package kafka

import (
	"fmt"
	"log/slog"
	"slices"
)

// A changeEvent is a decoder of change events that tells about the last one. Its lists never change.
type changeEvent interface {
	KeyColumns() []string
	RowColumns() []string // nil if the event has no row
	OptionalColumns() []string
	Inserts() bool
	Committed() int64 // by the database, in Unix milliseconds; 0 if it is unknown
}

// A shape is what the change events so far have told about the source's table. Positions share its lists.
type shape struct {
	Key      []string   `json:"key,omitempty"`
	Widened  bool       `json:"widened,omitempty"` // some rows are stored under fewer columns than Key
	Columns  []string   `json:"columns,omitempty"`
	Optional []sighting `json:"optional,omitempty"`
}

// A sighting is the first event that had an optional column.
type sighting struct {
	Column    string `json:"column"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Millis    int64  `json:"time"`
	Committed int64  `json:"committed,omitempty"`
}

// precedes reports whether the next event of a partition is surely later than the sighting. One that Debezium has
// sent a second time is not.
func (s sighting) precedes(t *track) bool {
	if t.event.Committed() < s.Committed {
		return false
	}
	if t.id.number == s.Partition {
		return t.head.offset > s.Offset
	}
	return t.head.millis > s.Millis
}

// altered reports whether a change event shows that the source's table was altered in a way that the stored rows
// cannot follow. It has then made the edit a failure.
func (r *tableReader) altered(t *track, e *edit) bool {
	var columns []string
	if t.head.value != nil {
		columns = t.event.RowColumns()
	}
	if t.head.offset >= t.Seen && !r.followsKey(t, e, columns) {
		e.Key = wholeTable
		r.fail(t, e, fmt.Sprintf("has the primary key %v, but rows are stored by %s, so it may miss its row: "+
			"have Debezium take a snapshot into a new topic, and read that",
			t.event.KeyColumns(), r.load.Shape.storedBy()), nil)
		return true
	}
	if e.Op != opPut {
		return false
	}
	column := r.vanished(t, columns)
	if column == "" {
		return false
	}
	r.fail(t, e, fmt.Sprintf("lacks column %s, which earlier events had: if it was dropped, remove its field; "+
		"if it was renamed, give the new name in the field's tag `db`, and have Debezium take a snapshot", column), nil)
	return true
}

func (s *shape) storedBy() string {
	if s.Widened {
		return "fewer columns"
	}
	return fmt.Sprint(s.Key)
}

// followsKey reports whether the key of an event finds the stored row that it means. Columns are those of its row.
func (r *tableReader) followsKey(t *track, e *edit, columns []string) bool {
	s, key := &r.load.Shape, t.event.KeyColumns()
	inserts := e.Op == opPut && t.event.Inserts()
	same := slices.Equal(key, s.Key)
	switch {
	case s.Widened && !inserts:
		return false
	case same, s.Key == nil:
	case inserts && len(key) > len(s.Key): // a new row, under a key that no other can have
		s.Widened = true
	case !s.renamedTo(key, columns):
		return false
	case columns == nil: // the next event with a row decides
		return true
	default:
		slog.Warn("kafka: the primary key has other names, and the table takes its columns for renamed. "+
			"If they were replaced, have Debezium take a snapshot into a new topic, and read that",
			"topic", r.topic, "was", s.Key, "is", key)
	}
	if columns == nil {
		columns = s.Columns
	}
	if !same || !slices.Equal(columns, s.Columns) {
		s.Key, s.Columns = key, columns
		r.settle()
	}
	return true
}

// renamedTo reports whether a key may be the stored one under other names: each column that differs is new to the
// table, and the one in whose place it stands is gone.
func (s *shape) renamedTo(key, columns []string) bool {
	if len(key) != len(s.Key) {
		return false
	}
	for i, name := range key {
		was := s.Key[i]
		moved := slices.Contains(s.Key, name) || slices.Contains(key, was)
		if name != was && (moved || slices.Contains(s.Columns, name) || slices.Contains(columns, was)) {
			return false
		}
	}
	return true
}

// vanished returns an optional column that an event lacks although an earlier one had it; "" if there is none.
func (r *tableReader) vanished(t *track, columns []string) string {
	s := &r.load.Shape
	for _, name := range t.event.OptionalColumns() {
		has := slices.Contains(columns, name)
		first := slices.IndexFunc(s.Optional, func(o sighting) bool { return o.Column == name })
		if !has && first >= 0 && s.Optional[first].precedes(t) {
			return name
		}
		if has && first < 0 {
			seen := sighting{name, t.id.number, t.head.offset, t.head.millis, t.event.Committed()}
			s.Optional = append(slices.Clip(s.Optional), seen)
			r.settle()
		}
	}
	return ""
}
