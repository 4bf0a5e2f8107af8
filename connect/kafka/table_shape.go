package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/row"
)

// A changeEvent is a decoder of change events that tells about the last one. Its lists never change.
type changeEvent interface {
	KeyColumns() []string
	KeyTypes() string     // of these columns, by the schema; "" if that is unknown
	KeyKinds() string     // the same by their values
	RowColumns() []string // nil if the event has no row
	OptionalColumns() []string
	Inserts() bool
	Snapshot() uint32 // the same for the rows of one full snapshot, and above 1; 0 for other events
	Committed() int64 // by the database, in Unix milliseconds; 0 if it is unknown
}

// A shape is what the change events so far have told about the source's table. Positions share its lists.
type shape struct {
	Key      []string   `json:"key,omitempty"`
	Types    string     `json:"types,omitempty"`
	Kinds    string     `json:"kinds,omitempty"`
	Widened  bool       `json:"widened,omitempty"` // some rows are stored under fewer columns than Key, or other types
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
func (r *tableReader) altered(t *track, e *edit) (bool, error) {
	var columns []string
	if t.head.value != nil {
		columns = t.event.RowColumns()
	}
	isNew := t.head.offset >= t.Seen
	if isNew {
		if err := r.checkKinds(t, e.Key); err != nil {
			return false, err
		}
	}
	if isNew && !r.followsKey(t, e, columns) {
		e.Key = wholeTable
		r.fail(t, e, fmt.Sprintf("has the primary key %s, but rows are stored by %s, so it may miss its row: %s",
			describeKey(t.event.KeyColumns(), t.event.KeyTypes()), r.load.Shape.storedBy(), snapshotAnew), nil)
		return true, nil
	}
	if e.Op != opPut {
		return false, nil
	}
	if isNew {
		if err := r.noteOrigin(t); err != nil {
			return false, err
		}
	}
	column := r.vanished(t, columns)
	if column == "" {
		return false, nil
	}
	r.fail(t, e, fmt.Sprintf("lacks column %s, which earlier events had: if it was dropped, remove its field; "+
		"if it was renamed, give the new name in the field's tag `db`, and have Debezium take a snapshot", column), nil)
	return true, nil
}

const snapshotAnew = "have Debezium take a snapshot into a new topic, and read that"

// fromLog is the origin of a row that is of no snapshot.
const fromLog = 1

// noteOrigin refuses a snapshot that follows other rows. Debezium takes one when it has lost its place in the log, and
// sends no deletes for the time between. We cannot delete the rows that it lacks, since it may have a filter.
func (r *tableReader) noteOrigin(t *track) error {
	origin := max(t.event.Snapshot(), fromLog)
	again := origin != fromLog && t.Origin != 0 && t.Origin != origin
	if again && origin != r.accepted {
		const what = "gets another snapshot from Debezium, and would keep rows that were deleted while Debezium " +
			"missed changes, as after a lost slot or an interrupted snapshot"
		if err := r.risk(what, snapshotAnew); err != nil {
			return err
		}
		r.accepted = origin
	}
	t.Origin = origin
	return nil
}

// checkKinds refuses a key that has changed between number and text, if no schema tells what that means. An integer
// that has become its text still finds its row.
func (r *tableReader) checkKinds(t *track, key string) error {
	s, kinds := &r.load.Shape, t.event.KeyKinds()
	typed := t.event.KeyTypes() != "" && s.Types != ""
	if typed || !differ(kinds, s.Kinds) || !slices.Equal(t.event.KeyColumns(), s.Key) {
		return nil
	}
	was := strings.Fields(s.Kinds)
	for i, kind := range strings.Fields(kinds) {
		value, _ := strconv.QuotedPrefix(key) // a key is the quoted values of its columns
		key = key[len(value):]
		_, err := strconv.ParseInt(strings.Trim(value, `"`), 10, 64)
		if kind != was[i] && (was[i] != "number" || err != nil) {
			return r.risk("gets its primary key in another type, so events may miss their rows", snapshotAnew)
		}
	}
	return nil
}

func (s *shape) storedBy() string {
	if s.Widened {
		return "an earlier one"
	}
	return describeKey(s.Key, s.Types)
}

func describeKey(columns []string, types string) string {
	if types == "" {
		return fmt.Sprint(columns)
	}
	return fmt.Sprintf("%v (%s)", columns, types)
}

// differ reports whether two facts are known, and not the same.
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// followsKey reports whether the key of an event finds the stored row that it means. Columns are those of its row.
func (r *tableReader) followsKey(t *track, e *edit, columns []string) bool {
	s, key := &r.load.Shape, t.event.KeyColumns()
	inserts := e.Op == opPut && t.event.Inserts()
	types, kinds := t.event.KeyTypes(), t.event.KeyKinds()
	same, retyped := slices.Equal(key, s.Key), differ(types, s.Types)
	switch {
	case s.Widened && !inserts:
		return false
	case same && !retyped, s.Key == nil:
	case inserts && (same || len(key) > len(s.Key)): // a new row, so there is none to miss
		s.Widened = true
	case retyped, !s.renamedTo(key, columns):
		return false
	case columns == nil: // the next event with a row decides
		return true
	}
	if same {
		types, kinds = cmp.Or(types, s.Types), cmp.Or(kinds, s.Kinds)
	}
	if columns == nil {
		columns = s.Columns
	}
	if !same || !slices.Equal(columns, s.Columns) || types != s.Types || kinds != s.Kinds {
		s.Key, s.Columns, s.Types, s.Kinds = key, columns, types, kinds
		r.settle()
	}
	return true
}

// renamedTo reports whether a key may be the stored one under other names: each column that differs is new to the
// table, and the one in whose place it stands is gone. Keys are stored in the order of their names, so two columns with
// unlike names may have changed places.
func (s *shape) renamedTo(key, columns []string) bool {
	if len(key) != len(s.Key) {
		return false
	}
	unlike := 0
	for i, name := range key {
		was := s.Key[i]
		if !row.Alike(name, was) {
			unlike++
		}
		moved := slices.Contains(s.Key, name) || slices.Contains(key, was)
		if name != was && (moved || slices.Contains(s.Columns, name) || slices.Contains(columns, was)) {
			return false
		}
	}
	return unlike <= 1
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
