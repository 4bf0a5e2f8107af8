package follow

import (
	"errors"
	"reflect"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// checkFields refuses a type with fields that the columns of a table cannot fill.
func (t *source) checkFields() error {
	fields := t.Unread
	for _, f := range t.Fields {
		fields = errors.Join(fields, unread(f.Type, f.Name, t.column(f.Column)))
	}
	if fields == nil {
		return nil
	}
	return refuse("%v loses data when it is read from table %s: %w", t.Type, t.Name, fields)
}

// unread names the parts of a field that stay zero if its column is decoded as JSON. It returns nil if there are none.
func unread(t reflect.Type, field string, c column) error {
	const maxDimensions = 6             // of an array in PostgreSQL
	for range 2 * (maxDimensions + 1) { // each level can have a pointer
		if row.Has(t, row.SQLReader) {
			return nil
		}
		list := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
		if t.Kind() == reflect.Pointer || c.Array && list {
			t = t.Elem()
		}
	}
	c.Array = false
	if !c.json() && !c.Textual {
		return nil
	}
	return codec.UnreadInJSON(row.ReadInJSON(t).Type, field)
}
