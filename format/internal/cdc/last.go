package cdc

import (
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// A lastEvent is what a decoder has read last. By it kafka.Debezium notices that the source's table was altered.
type lastEvent struct {
	envelope map[string]any
	key, row []string // the names of their columns
	optional []string

	keySchema *Schema
	keyValues map[string]any
	types     string
	kinds     string
	scratch   []byte
}

// KeyColumns returns the sorted names of the columns that Identity has read last. The list never changes.
func (d *decoder) KeyColumns() []string { return d.last.key }

// KeyTypes returns what decides how Debezium writes the values of that key, as far as its schema tells; "" without one.
// Types that it writes alike, such as integers and texts, are "plain".
func (d *decoder) KeyTypes() string {
	l := &d.last
	if l.keySchema == nil {
		return ""
	}
	l.scratch = l.scratch[:0]
	for _, name := range l.key {
		l.scratch = appendKeyType(append(l.scratch, ' '), l.keySchema.field(name), l.keyValues[name])
	}
	l.types = reuse(l.types, l.scratch)
	return strings.TrimSpace(l.types)
}

func appendKeyType(dst []byte, s *Schema, value any) []byte {
	name := s.Name[strings.LastIndexByte(s.Name, '.')+1:]
	_, isNumber := value.(json.Number)
	switch {
	case name == "Decimal" && isNumber:
		return append(append(dst, "Number="...), s.Parameters["scale"]...)
	case name == "Decimal":
		return append(append(dst, "Decimal="...), s.Parameters["scale"]...)
	case name == "VariableScaleDecimal", strings.HasSuffix(name, "Duration"), strings.HasSuffix(name, "Timestamp"),
		strings.HasSuffix(name, "Time"), strings.HasSuffix(name, "Date"):
		return append(dst, name...)
	case s.Type == "bytes":
		return append(dst, "Bytes"...)
	case s.Type == "double", strings.HasPrefix(s.Type, "float"):
		return append(dst, "Float"...)
	}
	return append(dst, "plain"...)
}

// KeyKinds is KeyTypes as far as the values tell.
func (d *decoder) KeyKinds() string {
	l := &d.last
	l.scratch = l.scratch[:0]
	for _, name := range l.key {
		kind := " other"
		switch l.keyValues[name].(type) {
		case nil: // as a column of message.key.columns may be
			return ""
		case json.Number:
			kind = " number"
		case string:
			kind = " text"
		}
		l.scratch = append(l.scratch, kind...)
	}
	l.kinds = reuse(l.kinds, l.scratch)
	return strings.TrimSpace(l.kinds)
}

// reuse returns a text as a string, which is known if that is equal.
func reuse(known string, text []byte) string {
	if known == string(text) {
		return known
	}
	return string(text)
}

// Snapshot returns a number that is the same for the rows of one snapshot, if the last event is such a row.
// Otherwise it returns 0, also for an incremental snapshot, which Debezium takes while it follows the log.
func (d *decoder) Snapshot() uint32 {
	l := &d.last
	source, _ := l.envelope["source"].(map[string]any)
	switch source["snapshot"] {
	case nil, false, "false", "incremental":
		return 0
	}
	l.scratch = l.scratch[:0]
	for _, name := range logPlaces {
		number, _ := source[name].(json.Number)
		text, _ := source[name].(string)
		l.scratch = append(append(l.scratch, number...), text...)
	}
	return crc32.ChecksumIEEE(l.scratch) | 1<<31
}

// logPlaces are the fields by which the connectors of PostgreSQL, MySQL, SQL Server and Oracle tell a place in the log.
var logPlaces = []string{"lsn", "txId", "file", "pos", "commit_lsn", "scn"}

// RowColumns is KeyColumns for the row of the last event. It is nil if that has none.
func (d *decoder) RowColumns() []string {
	row, has := d.last.envelope["after"].(map[string]any)
	if !has {
		row, has = d.last.envelope["before"].(map[string]any)
	}
	if !has {
		return nil
	}
	d.last.row = namesOf(row, d.last.row)
	return d.last.row
}

// OptionalColumns returns the columns that an event may lack.
func (d *decoder) OptionalColumns() []string {
	if d.last.optional != nil {
		return d.last.optional
	}
	d.last.optional = []string{}
	for i := range d.columns {
		if d.columns[i].optional {
			d.last.optional = append(d.last.optional, d.columns[i].name)
		}
	}
	return d.last.optional
}

// Inserts reports whether the last event is that of a row which was not there before.
func (d *decoder) Inserts() bool { return d.last.envelope["op"] == "c" }

// Committed returns when the database made the last event's change, in Unix milliseconds; 0 if it does not tell.
func (d *decoder) Committed() int64 {
	source, _ := d.last.envelope["source"].(map[string]any)
	number, has := source["ts_ms"].(json.Number)
	if !has {
		return 0
	}
	millis, _ := number.Int64()
	return millis
}

// namesOf returns the sorted names of columns. It returns known if that has just these.
func namesOf(columns map[string]any, known []string) []string {
	lacks := func(name string) bool {
		_, has := columns[name]
		return !has
	}
	if len(known) == len(columns) && !slices.ContainsFunc(known, lacks) {
		return known
	}
	return slices.Sorted(maps.Keys(columns))
}
