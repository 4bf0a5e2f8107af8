// Package folders gives the fields of a row the values of the folders that its file is in, as in
// sales/country=DE/0.parquet. Spark, pyarrow and DuckDB keep such a column nowhere else. A format uses a value only
// where its file or record lacks the column.
package folders

import (
	"cmp"
	"context"
	"encoding"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/row"
)

// A Column is a field whose name is that of a folder.
type Column struct {
	// Name is the field's name in the format, and Folder the same as the folder spells it.
	Name, Folder string

	index []int
	text  string
	value reflect.Value // invalid for NULL
	unfit error         // why the field cannot hold the text
	doubt error         // why the value may not be what the writer meant
	omits bool          // its tag declares that NULL is zero
}

// Of returns the columns of a struct that a path holds. Tag is the key of the format's tags.
func Of(t reflect.Type, tag, path string) (all []*Column) {
	if t.Kind() != reflect.Struct || !strings.Contains(path, "=") {
		return nil
	}
	inlines := func(f reflect.StructField) bool { return row.Embeds(f) && f.Tag.Get(tag) == "" }
	for _, f := range row.Fields(t, tag, inlines) {
		name, _, _ := strings.Cut(f.Tag.Get(tag), ",")
		if name == "" {
			name = f.Name
		}
		var c *Column
		for folder, text := range row.FolderColumns(path) {
			if f.IsExported() && row.Alike(folder, name) {
				c = &Column{Name: name, Folder: folder, index: f.Index, text: text}
				c.omits = row.Omits(f.Tag.Get(tag))
			}
		}
		if c != nil {
			c.convert(f, path)
			all = append(all, c)
		}
	}
	return all
}

func (c *Column) convert(f row.Field, path string) {
	t := f.Type
	if held := row.Nullable(t); held != nil {
		t = held
	}
	isEmptyText := t.Kind() == reflect.String && strings.Contains(filepath.ToSlash(path), "/"+c.Folder+"=/")
	isNull := c.text == "" && !isEmptyText || c.text == duckNull && c.omits
	var err error
	if !isNull {
		c.value = reflect.New(t).Elem()
		err = parse(c.value, c.text)
	}
	const orEnrich = "or tag it \"-\" and set it with Enrich"
	switch {
	case isNull, c.text == duckNull && err != nil:
		c.value = reflect.Value{}
		if row.NeedsValue(f.Type) && !c.omits {
			c.doubt = fmt.Errorf("folder %s, field %s: %w", c.Folder, f.Path, row.NullError(f.Type))
		}
	case c.text == duckNull:
		c.doubt = fmt.Errorf("the folder %s=NULL may mean that text, or no value as in DuckDB: "+
			"give the field %s the tag option omitzero to read no value, "+orEnrich, c.Folder, f.Path)
	case err != nil:
		c.unfit = fmt.Errorf("the folder %s has %q, which is no %v: give the field %s another type, "+orEnrich,
			c.Folder, c.text, t, f.Path)
	}
}

// duckNull is the value that DuckDB writes both for NULL and for that text.
const duckNull = "NULL"

var errKind = errors.New("no folder holds such a value")

// timeLayouts are those of Spark, pyarrow, polars and DuckDB. A time without an offset is in UTC.
var timeLayouts = []string{
	time.DateOnly, time.RFC3339, time.DateTime, "2006-01-02T15:04:05",
	time.DateTime + "Z07:00", time.DateTime + "Z07",
}

func parse(v reflect.Value, text string) (err error) {
	kind := row.KindOf(v.Type())
	if own, ok := v.Addr().Interface().(encoding.TextUnmarshaler); ok {
		if err = own.UnmarshalText([]byte(text)); err == nil || kind != row.Time {
			return err
		}
	}
	switch kind {
	case row.Text:
		v.SetString(text)
	case row.Any:
		if v.NumMethod() > 0 {
			return errKind
		}
		v.Set(reflect.ValueOf(text))
	case row.Bool:
		var b bool
		b, err = strconv.ParseBool(text)
		v.SetBool(b)
	case row.Int:
		var n int64
		n, err = strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
	case row.Uint:
		var n uint64
		n, err = strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
	case row.Float:
		var x float64
		x, err = strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(x)
	case row.Time:
		for _, layout := range timeLayouts {
			if *row.TimeAt(v), err = time.Parse(layout, text); err == nil {
				break
			}
		}
	default:
		return errKind
	}
	return err
}

// Fits reports whether the field can hold the folder's value.
func (c *Column) Fits() bool { return c.unfit == nil }

// IsZeroIn reports whether the field of a row is zero.
func (c *Column) IsZeroIn(v reflect.Value) bool {
	field, err := v.FieldByIndexErr(c.index)
	return err == nil && field.IsZero()
}

// Set gives the field of a row, which is zero, the folder's value. It refuses one that the field would not keep.
func (c *Column) Set(ctx context.Context, v reflect.Value) error {
	if err := row.Refuse(ctx, cmp.Or(c.unfit, c.doubt)); err != nil || c.unfit != nil {
		return err
	}
	field, err := v.FieldByIndexErr(c.index)
	if err != nil || !c.value.IsValid() {
		return nil
	}
	if field.Type() != c.value.Type() {
		field = row.Fill(field)
	}
	field.Set(c.value)
	return nil
}
