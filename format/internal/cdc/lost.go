package cdc

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
)

// lossOf returns the warning of the fields of a row that no column can fill.
func lossOf(t reflect.Type, columns []column) reading.Loss {
	embedded := codec.Mapping{Tag: "db", Inlines: inlined}.Lost(t, "")
	return reading.LossOf(t, "read from Debezium", errors.Join(embedded, hiddenFields(t, columns)))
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

// checkDocument warns if a value that has been assigned to a type was JSON, and the type cannot take all of that.
// The first value of the column that is neither NULL nor empty decides.
func (c *column) checkDocument(ctx context.Context, t reflect.Type, value any) {
	list, isList := value.([]any)
	switch {
	case c.checked || value == nil:
	case hasForm(t):
		c.checked = true
	case t.Kind() == reflect.Pointer:
		c.checkDocument(ctx, t.Elem(), value)
	case isList && t.Kind() == reflect.Slice:
		for _, element := range list {
			c.checkDocument(ctx, t.Elem(), element)
		}
	default:
		c.checked = true
		lost := reading.LossOf(t, "read from column "+c.name, codec.UnreadInJSON(row.ReadInJSON(t).Type, c.field))
		lost.Tell(ctx)
	}
}
