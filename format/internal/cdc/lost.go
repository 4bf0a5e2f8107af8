package cdc

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// lossOf returns the reason to refuse a row with fields that no column can fill, or nil.
func lossOf(t reflect.Type, columns []column) error {
	embedded := codec.Mapping{Tag: "db", Inlines: inlined}.Lost(t, "")
	return row.Lost(t, "read from Debezium", errors.Join(embedded, hiddenFields(t, columns)))
}

// hiddenFields names the fields whose columns are not read, because another field of the row has the same name in Go.
func hiddenFields(t reflect.Type, columns []column) (lost error) {
	if t.Kind() != reflect.Struct {
		return nil
	}
	for _, f := range row.Fields(t, "db", inlined) {
		read := slices.ContainsFunc(columns, func(c column) bool { return c.name == nameOf(f.StructField) })
		if f.IsExported() && !read {
			lost = errors.Join(lost, fmt.Errorf("field %s of %v has the name of another field: rename it", f.Path, t))
		}
	}
	return lost
}

// checkDocument returns an error if a value that has been assigned to a type was JSON, and the type has not kept it.
func (c *column) checkDocument(t reflect.Type, value any) error {
	list, isList := value.([]any)
	text, isText := value.(string)
	switch kind := row.KindOf(t); {
	case kind == row.Pointer:
		return c.checkDocument(t.Elem(), value)
	case kind != row.Struct && kind != row.List && kind != row.Map, hasForm(t):
	case isList:
		for _, element := range list {
			if err := c.checkDocument(t.Elem(), element); err != nil {
				return err
			}
		}
	case isText:
		reader := row.ReadInJSON(t)
		if !c.checked {
			if lost := codec.UnreadInJSON(reader.Type, c.field); lost != nil {
				return bolt.Permanent(row.Lost(t, "read from JSON", lost))
			}
			c.checked = true
		}
		return reader.Check([]byte(text))
	}
	return nil
}
