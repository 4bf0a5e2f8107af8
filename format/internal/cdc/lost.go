package cdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
)

// lossOf returns the warning of the fields of a row that no column can fill.
func lossOf(row reflect.Type, columns []column) reading.Loss {
	embedded := codec.Mapping{Tag: "db", Inlines: inlined}.Lost(row, "")
	return reading.LossOf(row, "read from Debezium", errors.Join(embedded, hiddenFields(row, columns)))
}

// hiddenFields names the fields whose columns are not read, because another field of the row has the same name in Go.
func hiddenFields(t reflect.Type, columns []column) (lost error) {
	if t.Kind() != reflect.Struct {
		return nil
	}
	for f := range t.Fields() {
		name := cmp.Or(f.Tag.Get("db"), snake(f.Name))
		read := slices.ContainsFunc(columns, func(c column) bool { return c.name == name })
		if inlined(f) {
			lost = errors.Join(lost, hiddenFields(f.Type, columns))
		} else if f.IsExported() && name != "-" && !read {
			lost = errors.Join(lost, fmt.Errorf("field %s of %v has the name of another field: rename it", f.Name, t))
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
	case hasForm(t) || t.ConvertibleTo(reflect.TypeFor[time.Time]()):
		c.checked = true
	case t.Kind() == reflect.Pointer:
		c.checkDocument(ctx, t.Elem(), value)
	case isList && t.Kind() == reflect.Slice:
		for _, element := range list {
			c.checkDocument(ctx, t.Elem(), element)
		}
	default:
		c.checked = true
		lost := reading.LossOf(t, "read from column "+c.name, codec.UnreadInJSON(t, c.field))
		lost.Tell(ctx)
	}
}
