package cdc

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/row"
)

// This file refuses values that may stand for something else. A word in the field's tag settles each.

const keepNulls = "set the converter's replace.null.with.default=false (for Avro, ignore.default.for.nullables=true)"

// errNoSchema is the error of each event without a schema, which does not tell which values are defaults.
var errNoSchema = bolt.Permanent(errors.New("debezium: the events have no schema, so NULL may be read as the default " +
	"of its column: set the converter's schemas.enable=true; or " + keepNulls +
	", and declare that by the tag `debezium:\"default\"` on any field"))

// checkWithoutSchema is called for an event without a schema.
func (d *decoder) checkWithoutSchema(ctx context.Context) error {
	for i := range d.columns {
		if d.columns[i].defaults { // the setting is one for all columns
			return nil
		}
	}
	return row.Refuse(ctx, errNoSchema)
}

var (
	errDefault = errors.New("it has the column's default, which Kafka Connect also writes for NULL: " +
		"make the column NOT NULL; or " + keepNulls + ", and give the field the tag `debezium:\"default\"`")
	errSmallints = errors.New("it is NULL, which Debezium also writes for a large smallint[] that has not changed: " +
		"set the converter's schemas.enable=true, or give the field the tag `debezium:\"short\"`")
	errBase64 = errors.New("it may be text, or a decimal or bytes in base64: set the converter's " +
		"schemas.enable=true, or give the field the tag `debezium:\"String\"`, or Bytes, or Decimal=SCALE")
)

// doubt returns why a value that was assigned to its field may stand for another, or nil. Omits tells that the
// event may leave large values out.
func (c *column) doubt(t reflect.Type, s *Schema, value any, omits bool) error {
	switch {
	case s.Optional && s.Default != nil && !c.defaults && isDefault(s, value):
		return errDefault
	case s != unknown:
	case value == nil && omits && !c.short && holdsSmallints(t):
		return errSmallints
	case c.declared == unknown && readsBase64AsText(t, value):
		return errBase64
	}
	return nil
}

// holdsSmallints reports whether a field is one for an array of integers of any size.
func holdsSmallints(t reflect.Type) bool {
	if t.Kind() != reflect.Slice {
		return false
	}
	k := t.Elem().Kind()
	return k == reflect.Int || k == reflect.Int32 || k == reflect.Int64
}

// readsBase64AsText reports whether a field of strings gets a value that may be bytes.
func readsBase64AsText(t reflect.Type, value any) bool {
	for row.Nullable(t) != nil {
		t = row.Nullable(t)
	}
	switch v := value.(type) {
	case string:
		return t.Kind() == reflect.String && v != "" && len(v)%4 == 0 && mayBeBase64(v)
	case []any:
		inItem := func(item any) bool { return readsBase64AsText(t.Elem(), item) }
		return t.Kind() == reflect.Slice && slices.ContainsFunc(v, inItem)
	}
	return false
}
