package cdc

import (
	"encoding/json"
	"maps"
	"slices"
)

// A lastEvent is what a decoder has read last. By it kafka.Debezium notices that the source's table was altered.
type lastEvent struct {
	envelope map[string]any
	key, row []string // the names of their columns
	optional []string
}

// KeyColumns returns the sorted names of the columns that Identity has read last. The list never changes.
func (d *decoder) KeyColumns() []string { return d.last.key }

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
