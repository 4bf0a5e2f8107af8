package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/sink"
	rowtype "github.com/askback/askback/internal/row"
	"github.com/askback/askback/stream"
)

// Sink returns a typed sink that writes values as rows, each exactly once:
//
//	stream.To(totals, "out", postgres.Sink[Total](postgres.Config{Open: open, Table: "totals", Hold: true}))
//
// T is a struct. Each exported field goes to the column that its tag names (`db:"name"`; "-" leaves it out), by default to the
// one that is spelled like the field apart from case and underscores (user_id for UserID); those of embedded
// structs are among them. With Config.Columns only the columns that it names are written. The package's comment says how
// values are written.
//
// Without Config.Hold rows are written when a batch is full, before each snapshot, and every second; SinkStep.Tick sets another
// interval.
//
// Without Config.Hold the sink recognizes a value that is written already by its message id, so it is an operator of its own.
func Sink[T any](c Config) stream.Sink[T] { return typedSink[T]{c} }

type typedSink[T any] struct{ config Config }

// flushEvery is how long a row waits for its batch to become full.
const flushEvery = time.Second

// Every returns the interval on which writers are ticked. Rows that are held are written with snapshots, and a batch of one
// row does not wait.
func (s typedSink[T]) Every() time.Duration {
	if s.config.Hold || s.config.Batch == 1 {
		return 0
	}
	return flushEvery
}

// Exact tells package stream that a log of format 2 sent this sink the offsets of times, and empty bytes that are not nil.
func (typedSink[T]) Exact() {}

// New returns the writer of one task.
func (s typedSink[T]) New() stream.Writer[T] {
	place := new(T)
	c := core{Config: s.config}
	c.unfit = c.readFrom(place)
	if c.Hold {
		h := &held{core: c}
		return &heldWriter[T]{h, h, place}
	}
	d := &direct{core: c}
	return &directWriter[T]{d, d, place}
}

// The typed shells of the two modes; see sink.Methods.
type (
	directWriter[T any] struct {
		sink.Batching
		core  *direct
		place *T
	}
	heldWriter[T any] struct {
		sink.Holding
		core  *held
		place *T
	}
)

// Write implements stream.Writer.
func (w *directWriter[T]) Write(ctx context.Context, v T) error {
	*w.place = v
	return w.core.put(ctx)
}

// Write implements stream.Writer.
func (w *heldWriter[T]) Write(ctx context.Context, v T) error {
	*w.place = v
	return w.core.put(ctx)
}

// values makes rows of structs. Each is copied to one place, whose fields the columns read.
type values struct {
	place    reflect.Value
	columns  []reflect.Value
	unmapped error // names the fields that have no column
}

// derive finds the field of each column, and the columns if the Config names none.
func (f *values) derive(c *Config) error {
	typ := f.place.Type()
	refuse := func(format string, args ...any) error {
		return fmt.Errorf("postgres: table %s: values of type %v cannot be rows: %w", c.Table, typ, fmt.Errorf(format, args...))
	}
	if typ.Kind() != reflect.Struct {
		return refuse("it is no struct")
	}
	found, err := columnsOf(f.place)
	if err != nil {
		return refuse("%w", err)
	}
	if err := c.Delete.takes(typ); err != nil {
		return refuse("%w", err)
	}
	found = respelled(found, c)
	var chosen []typedColumn
	if len(c.Columns) == 0 {
		f.unmapped = unmapped(typ)
		if chosen = found; len(found) == 0 {
			return refuse("it has no exported field")
		}
	}
	for _, want := range c.Columns {
		found := within(found, want.Field)
		at := slices.IndexFunc(found, func(col typedColumn) bool {
			return want.Field != "" && col.field == want.Field || want.Field == "" && col.name == want.Name
		})
		switch {
		case at < 0 && want.Field != "":
			return refuse("column %q takes field %q, and there is no such exported field", want.Name, want.Field)
		case at < 0:
			return refuse("column %q is that of no exported field: name its field in Config.Columns, or in a tag `db:%q`", want.Name, want.Name)
		}
		chosen = append(chosen, typedColumn{want.Name, found[at].field, found[at].place})
	}
	c.Columns = nil // tasks must not share its array
	for _, col := range chosen {
		if err := lost(col.place.Type()); err != nil {
			return refuse("field %s: %w", col.field, err)
		}
		c.Columns = append(c.Columns, Column{Name: col.name, Field: col.field})
		f.columns = append(f.columns, col.place)
	}
	return nil
}

// read makes the row of r the fields of the value in place.
func (f *values) read(r *rows) error {
	r.row, r.deletes = r.row[:0], r.of.Delete.holds != nil && r.of.Delete.holds(f.place.Addr().Interface())
	for i, place := range f.columns {
		if r.ignores(i) {
			r.row = append(r.row, nil)
			continue
		}
		x, err := r.types[i].field(place)
		if err != nil {
			return fmt.Errorf("postgres: table %s: column %q: %w", r.of.Table, r.of.Columns[i].Name, err)
		}
		r.row = append(r.row, x)
	}
	return nil
}

// A typedColumn is a field of a struct.
type typedColumn struct {
	name, field string
	place       reflect.Value
}

// within returns the columns of the struct that has the last field of a path, such as "Value.Sum".
func within(columns []typedColumn, path string) []typedColumn {
	for _, outer := range columns {
		if strings.HasPrefix(path, outer.field+".") && outer.place.Kind() == reflect.Struct {
			inner, _ := columnsOf(outer.place) // without them, the field is reported as missing
			for i := range inner {
				inner[i].field = outer.field + "." + inner[i].field
			}
			return within(inner, path)
		}
	}
	return columns
}

// columnsOf returns the columns of the struct at a place.
func columnsOf(v reflect.Value) (columns []typedColumn, err error) {
	for _, f := range rowtype.Fields(v.Type(), "db", inlined) {
		if !f.IsExported() {
			continue
		}
		at := v.FieldByIndex(f.Index)
		if !writable(at) {
			return nil, fmt.Errorf("field %s of type %v has neither a form of SQL nor of JSON: leave it out by the tag `db:\"-\"`", f.Name, f.Type)
		}
		name := cmp.Or(f.Tag.Get("db"), rowtype.DefaultColumn(f.Name))
		columns = append(columns, typedColumn{name: name, field: f.Name, place: at})
	}
	return columns, nil
}

// inlined reports whether a field is a struct whose fields count as those of the row.
func inlined(f reflect.StructField) bool {
	if !rowtype.Embeds(f) || f.Tag.Get("db") != "" {
		return false
	}
	callable := f.IsExported() && rowtype.Has(f.Type, rowtype.SQLWriter, rowtype.TextWriter)
	return !callable || hidesFields(f.Type)
}

// hidesFields reports whether a struct would be written by the method of an embedded field, without its other fields.
func hidesFields(t reflect.Type) bool {
	if rowtype.Has(t, rowtype.SQLWriter) {
		return codec.Hides(t, "Value", "db")
	}
	return codec.Hides(t, "MarshalText", "db")
}

// lost returns why a part of the values of a type would be missing from their column.
func lost(t reflect.Type, above ...reflect.Type) error {
	switch kind := t.Kind(); {
	case slices.Contains(above, t):
		return nil
	case hidesFields(t):
		return fmt.Errorf("%v would be written by a method of an embedded field, which leaves out its other fields: "+
			"name that field instead of embedding it, or give the type a method Value of its own", t)
	case hasForm(reflect.New(t).Elem()):
		return nil
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array:
		return lost(t.Elem(), append(above, t)...)
	}
	return codec.LostInJSON(t, true)
}

// writable reports whether values of the type of a zero value can be written.
func writable(zero reflect.Value) (can bool) {
	defer func() { can = recover() != nil || can }() // a type's MarshalJSON need not accept its zero value
	if hasForm(zero) {
		return true
	}
	_, err := json.Marshal(zero.Interface())
	return !errors.As(err, new(*json.UnsupportedTypeError))
}
