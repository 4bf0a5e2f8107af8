// Package cdc decodes Debezium's change events. A Reader turns a record into Kafka Connect's schema
// and a tree of values, and the rest is the same for JSON and Avro.
package cdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/row"
)

// A Schema is one of Kafka Connect, as its JsonConverter writes it. The zero value is an unknown one.
type Schema struct {
	Type       string // such as int32, bytes or struct
	Name       string // what the values mean, such as io.debezium.time.Date
	Field      string // its name in a struct
	Optional   bool
	Default    any
	Parameters map[string]string
	Fields     []*Schema
	Items      *Schema
}

var unknown = new(Schema)

func (s *Schema) field(name string) *Schema {
	for _, f := range s.Fields {
		if f != nil && f.Field == name {
			return f
		}
	}
	return unknown
}

// A Reader reads the records of one partition. The id is that of a schema in a header, or nil. Values
// are those of encoding/json with UseNumber, and bytes are in base64. The schema may be nil.
type Reader func(ctx context.Context, id, record []byte) (*Schema, any, error)

// Format returns the format of C, which is the debezium.Change of a type of rows.
func Format[C any](of reflect.Type, reader func() (Reader, error)) format.Format[C] {
	return changes[C]{of, reader}
}

type changes[C any] struct {
	row    reflect.Type
	reader func() (Reader, error)
}

func (changes[C]) NewEncoder() (format.Encoder[C], error) {
	return nil, errors.New("the format of Debezium only decodes: write a table with kafka.Mirror and another format")
}

func (f changes[C]) NewDecoder() (format.Decoder[C], error) {
	columns, err1 := columnsOf(f.row)
	read, err2 := f.reader()
	return typed[C]{&decoder{columns: columns, read: read, lost: lossOf(f.row, columns)}}, cmp.Or(err1, err2)
}

type typed[C any] struct{ *decoder }

func (d typed[C]) Decode(ctx context.Context, record []byte, v *C) error {
	return d.decode(ctx, nil, record, v)
}

// DecodeWithID is Decode for a record whose schema id came in a header.
func (d typed[C]) DecodeWithID(ctx context.Context, id, record []byte, v *C) error {
	return d.decode(ctx, id, record, v)
}

type decoder struct {
	columns []column
	read    Reader
	lost    error // why the type is refused
	last    lastEvent
}

func (d *decoder) decode(ctx context.Context, id, record []byte, v any) error {
	if err := row.Refuse(ctx, d.lost); err != nil {
		return bolt.Permanent(err)
	}
	d.last.envelope = nil
	schema, value, err := d.read(ctx, id, record)
	if err != nil {
		return err
	}
	change := reflect.ValueOf(v).Elem()
	envelope, _ := value.(map[string]any)
	d.last.envelope = envelope
	op, _ := envelope["op"].(string)
	after, hasRow := envelope["after"].(map[string]any)
	switch change.Field(0).SetString(op); {
	case op == "d" || op == "t":
		return nil
	case op != "r" && op != "c" && op != "u" || !hasRow:
		return errors.New(`it is no change event with "op" and a row in "after": read the topic of a table, ` +
			"written without the transformation ExtractNewRecordState")
	}
	schema = cmp.Or(schema, unknown).field("after")
	if schema == unknown {
		if err := d.checkWithoutSchema(ctx); err != nil {
			return err
		}
	}
	omits := op == "u" && envelope["before"] == nil
	var unchanged []string
	var bad fieldsError
	for i := range d.columns {
		c := &d.columns[i]
		value, has := c.find(after, d.columns)
		field, s := change.Field(2).FieldByIndex(c.index), schema.field(c.name)
		switch {
		case !has && c.optional:
		case !has:
			err = fmt.Errorf("it has no column %s, but %v: name the column of field %s by the tag `db`, or if it was added later, give it the tag `debezium:\"optional\"`",
				c.name, slices.Sorted(maps.Keys(after)), c.field)
		case unavailable(value):
			unchanged = append(unchanged, c.field)
		case value == nil && omits && c.mayBeLarge(field.Type(), s):
			err = fmt.Errorf("column %s is NULL, which Debezium also writes for a large array of its type that has not changed: give the table REPLICA IDENTITY FULL "+
				"and take a new snapshot, or if no row comes near 2 kB, give field %s the tag `debezium:\"short\"`", c.name, c.field)
		default:
			err = c.set(field, s, value)
			if err == nil {
				t := field.Type()
				err = row.Refuse(ctx, cmp.Or(c.checkDocument(t, value), c.doubt(t, s, value, omits)))
			}
			if err != nil {
				err = fmt.Errorf("column %s, field %s: %w", c.name, c.field, err)
			}
			if bolt.IsPermanent(err) {
				return err
			}
		}
		if err != nil {
			field.SetZero()
			bad = fieldsError{cmp.Or(bad.error, err), append(bad.fields, c.field)}
			err = nil
		}
	}
	change.Field(1).Set(reflect.ValueOf(unchanged))
	if bad.error != nil {
		return bad
	}
	return nil
}

// A fieldsError is the error of the first field that an event cannot fill. The other fields have been set.
type fieldsError struct {
	error
	fields []string
}

func (e fieldsError) Unwrap() error { return e.error }

// BadFields names all the fields that the event cannot fill.
func (e fieldsError) BadFields() []string { return e.fields }

// Identity returns the values of a key's columns, in the order of their names.
func (d *decoder) Identity(ctx context.Context, id, key []byte) (identity []byte, err error) {
	schema, value, err := d.read(ctx, id, key)
	columns, ok := value.(map[string]any)
	if err != nil || !ok {
		return nil, cmp.Or(err, errors.New("it has no columns: give the connector the same converter for keys and values"))
	}
	d.last.key = namesOf(columns, d.last.key)
	d.last.keySchema, d.last.keyValues = schema, columns
	for _, name := range d.last.key {
		identity = strconv.AppendQuote(identity, fmt.Sprint(columns[name]))
	}
	return identity, nil
}
