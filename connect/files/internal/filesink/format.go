package filesink

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/tuple"
)

// A formatter appends one value as a line, without line feed.
type formatter[V any] func(dst []byte, v V) ([]byte, error)

// formatterOf returns the formatter of values of type T that the options ask for.
func formatterOf[T any](o *Options) (formatter[T], error) {
	switch f, fits := o.format.(func([]byte, T) []byte); {
	case fits:
		return func(dst []byte, v T) ([]byte, error) {
			line := f(dst, v)
			if o.rules.RefusesRisks() && bytes.IndexByte(line, '\n') >= 0 {
				return line, errLineBreak
			}
			return line, nil
		}, nil
	case o.format != nil:
		return nil, fmt.Errorf("Format was given a %T, and the values of this sink are of type %v: give it a func([]byte, %[2]v) []byte",
			o.format, reflect.TypeFor[T]())
	case o.json:
		return jsonOf[T](o)
	}
	o.unwritten = withoutColumn(reflect.TypeFor[T]())
	return tabbed[T](o)
}

// tupleFormatter returns the formatter of tuples that the options ask for. Its error may also be that of the tuple.
func tupleFormatter(o *Options) (_ formatter[tuple.Tuple], err error) {
	f := o.tabbedTuple
	if o.format != nil {
		f, err = formatterOf[tuple.Tuple](o)
	} else if o.json {
		f = o.jsonTuple
	}
	return func(dst []byte, t tuple.Tuple) ([]byte, error) {
		dst, err := f(dst, t)
		return dst, cmp.Or(err, t.Err())
	}, err
}

// tabbedTuple appends the values of a tuple with tabs between them.
func (o *Options) tabbedTuple(dst []byte, t tuple.Tuple) ([]byte, error) {
	for i := range t.Len() {
		if i > 0 {
			dst = append(dst, '\t')
		}
		start := len(dst)
		var err error
		switch v := t.Any(i).(type) {
		case string:
			dst = append(dst, v...)
		case []byte:
			dst = append(dst, v...)
		case int64:
			dst = strconv.AppendInt(dst, v, 10)
		case uint64:
			dst = strconv.AppendUint(dst, v, 10)
		case float64:
			dst = appendFloat(dst, v, 64)
		case bool:
			dst = strconv.AppendBool(dst, v)
		case time.Time:
			dst = appendTime(dst, v)
		case []any, map[string]any:
			dst, err = o.appendJSON(dst, v)
		case nil:
		default:
			dst = fmt.Append(dst, v)
		}
		if err == nil {
			dst, err = o.endColumn(dst, start, t.Len() == 1)
		}
		if err != nil {
			return dst, err
		}
	}
	return dst, nil
}

var errLineBreak = errors.New("the value has a line break, and would be read as two: replace it, " +
	"write a struct, whose fields are escaped, or give the sink files.JSON")

// escapes has the letter that follows the backslash, for each byte that the text format of PostgreSQL's COPY escapes.
var escapes = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

// endColumn escapes the column that ends a line and begins at an index. A lone value is a line that the user has made,
// perhaps with tabs or escapes of its own. It is written as it is, or refused.
func (o *Options) endColumn(line []byte, start int, lone bool) ([]byte, error) {
	first := start
	for first < len(line) && escapes[line[first]] == 0 {
		first++
	}
	switch {
	case first == len(line) || !o.rules.EscapesTabbedLines():
		return line, nil
	case lone && bytes.IndexByte(line[first:], '\n') >= 0:
		return line, errLineBreak
	case lone:
		return line, nil
	}
	end := len(line)
	for _, c := range line[first:end] {
		if escapes[c] != 0 {
			line = append(line, '\\')
			c = escapes[c]
		}
		line = append(line, c)
	}
	return append(line[:first], line[end:]...), nil
}

// jsonTuple appends a tuple as an object, its fields in their order.
func (o *Options) jsonTuple(dst []byte, t tuple.Tuple) ([]byte, error) {
	dst = append(dst, '{')
	for i, name := range t.Fields().Names() {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(strconv.AppendQuote(dst, name), ':') // a field's name has only letters, digits, _ and -
		var err error
		if dst, err = o.appendJSON(dst, t.Any(i)); err != nil {
			return dst, err
		}
	}
	return append(dst, '}'), nil
}

// appendJSON appends a value as encoding/json writes it, without its care for HTML.
func (o *Options) appendJSON(dst []byte, v any) ([]byte, error) {
	buf := bytes.NewBuffer(dst)
	encoder := json.NewEncoder(buf)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return dst, fmt.Errorf("write as JSON: %w", err)
	}
	if err := row.CheckWrittenJSON(buf.Bytes()[len(dst):], v); err != nil && o.rules.RefusesRisks() {
		return dst, fmt.Errorf("write as JSON: %w", err)
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte{'\n'}), nil
}

// appendFloat appends the shortest form that reads back as the same number, with an exponent only for the very large and
// the very small, as JSON does.
func appendFloat(dst []byte, x float64, bits int) []byte {
	form := byte('f')
	if abs := math.Abs(x); abs != 0 && (abs < 1e-6 || abs >= 1e21) {
		form = 'e'
	}
	return strconv.AppendFloat(dst, x, form, -1, bits)
}

// appendTime appends RFC 3339 with nanoseconds, in UTC: the texts of a column then sort as their times do.
func appendTime(dst []byte, t time.Time) []byte { return t.UTC().AppendFormat(dst, time.RFC3339Nano) }

// tabbed returns a formatter that appends a value of type T: of a struct its exported fields, with tabs between them, of
// any other type the value itself.
//
// The value is copied to one place that the columns know, so that nothing is allocated for it.
func tabbed[T any](o *Options) (formatter[T], error) {
	place := new(T)
	columns, err := columnsOf(reflect.ValueOf(place).Elem(), "")
	if err != nil {
		return nil, fmt.Errorf("%v cannot be written as a line of text: %w: give the sink files.JSON or files.Format", reflect.TypeFor[T](), err)
	}
	lone := columnOf(reflect.ValueOf(place).Elem()) != nil
	return func(dst []byte, v T) ([]byte, error) {
		*place = v
		for i, column := range columns {
			if i > 0 {
				dst = append(dst, '\t')
			}
			start := len(dst)
			var err error
			if dst, err = column(dst); err != nil {
				return dst, err
			}
			if dst, err = o.endColumn(dst, start, lone); err != nil {
				return dst, err
			}
		}
		return dst, nil
	}, nil
}

// A column appends one field of the value at its place.
type column func(dst []byte) ([]byte, error)

// columnsOf returns the columns of the value at a place; field is its path in the line's type, "" for the type itself.
func columnsOf(v reflect.Value, field string) ([]column, error) {
	if c := columnOf(v); c != nil {
		return []column{c}, nil
	}
	if v.Kind() != reflect.Struct {
		if field == "" {
			return nil, errors.New("it has no text form")
		}
		return nil, fmt.Errorf("field %s of type %v has no text form", field, v.Type())
	}
	var columns []column
	for f, at := range v.Fields() {
		path := strings.TrimPrefix(field+"."+f.Name, ".")
		switch {
		case f.Anonymous && hidesFields(v.Type()) && hasText(f.Type):
			at = reflect.NewAt(f.Type, at.Addr().UnsafePointer()).Elem() // its type need not be exported
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			// Its exported fields are the outer struct's, even if the embedded type is not exported.
		case !f.IsExported():
			continue
		case f.Type.Kind() == reflect.Struct && columnOf(at) == nil && !hidesFields(f.Type):
			return nil, fmt.Errorf("field %s of type %v has no text form", path, f.Type)
		}
		more, err := columnsOf(at, path)
		if err != nil {
			return nil, err
		}
		columns = append(columns, more...)
	}
	if len(columns) == 0 && field == "" {
		return nil, errors.New("it has no exported field")
	}
	return columns, nil
}

// withoutColumn names the embedded fields of a type that have data but no column. It returns nil if there are none.
func withoutColumn(t reflect.Type) error {
	isColumn := func(of reflect.Type, f reflect.StructField) bool {
		return hasText(f.Type) && !hidesFields(f.Type) && (f.IsExported() || hidesFields(of))
	}
	if isColumn(t, reflect.StructField{Type: t}) {
		return nil
	}
	inlines := func(f reflect.StructField) bool { return f.Type.Kind() == reflect.Struct }
	return codec.Mapping{Tag: "askback", Inlines: inlines, Whole: isColumn}.Lost(t, "")
}

// hidesFields reports whether the text form of a struct is that of an embedded field, such as a time, and so lacks its other fields.
func hidesFields(t reflect.Type) bool {
	return (codec.Hides(t, "AppendText") || codec.Hides(t, "MarshalText")) && !ownText(t)
}

// ownText reports whether a type declares a method for its text form itself.
func ownText(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[encoding.TextAppender]()) && codec.Declares(t, "AppendText") ||
		p.Implements(reflect.TypeFor[encoding.TextMarshaler]()) && codec.Declares(t, "MarshalText")
}

// hasText reports whether a type, or what it points to, has a method for its text form.
func hasText(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	return t.Implements(reflect.TypeFor[encoding.TextAppender]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// pointerColumn returns the column of a pointer to a value with a method for its text form, such as a *big.Int. Nil is nothing.
func pointerColumn(v reflect.Value) column {
	place := reflect.New(v.Type().Elem()).Elem()
	c := columnOf(place)
	if c == nil {
		return nil
	}
	return func(dst []byte) ([]byte, error) {
		if v.IsNil() {
			return dst, nil
		}
		place.Set(v.Elem())
		return c(dst)
	}
}

// columnOf returns the column of a value that has a text form, or nil.
func columnOf(v reflect.Value) column {
	if v.CanInterface() && !hidesFields(v.Type()) {
		if v.Kind() == reflect.Pointer && hasText(v.Type()) {
			return pointerColumn(v)
		}
		if m, ok := v.Addr().Interface().(encoding.TextMarshaler); ok && codec.Declares(v.Type(), "MarshalText") && !codec.Declares(v.Type(), "AppendText") {
			return marshaled(m) // the AppendText of an embedded time would write only that
		}
		switch p := v.Addr().Interface().(type) {
		case *time.Time:
			return func(dst []byte) ([]byte, error) { return appendTime(dst, *p), nil }
		case *string:
			return func(dst []byte) ([]byte, error) { return append(dst, *p...), nil }
		case *[]byte:
			return func(dst []byte) ([]byte, error) { return append(dst, *p...), nil }
		case encoding.TextAppender:
			return p.AppendText
		case encoding.TextMarshaler:
			return marshaled(p)
		}
	}
	switch v.Kind() {
	case reflect.String:
		return func(dst []byte) ([]byte, error) { return append(dst, v.String()...), nil }
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return func(dst []byte) ([]byte, error) { return strconv.AppendInt(dst, v.Int(), 10), nil }
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return func(dst []byte) ([]byte, error) { return strconv.AppendUint(dst, v.Uint(), 10), nil }
	case reflect.Float32, reflect.Float64:
		bits := v.Type().Bits()
		return func(dst []byte) ([]byte, error) { return appendFloat(dst, v.Float(), bits), nil }
	case reflect.Bool:
		return func(dst []byte) ([]byte, error) { return strconv.AppendBool(dst, v.Bool()), nil }
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return func(dst []byte) ([]byte, error) { return append(dst, v.Bytes()...), nil }
		}
	}
	return nil
}

func marshaled(m encoding.TextMarshaler) column {
	return func(dst []byte) ([]byte, error) {
		b, err := m.MarshalText()
		return append(dst, b...), err
	}
}

// jsonOf returns a formatter that appends a value as encoding/json writes it.
func jsonOf[T any](o *Options) (formatter[T], error) {
	if err := jsonable(reflect.TypeFor[T]()); err != nil {
		return nil, fmt.Errorf("%v cannot be written as JSON: %w: give the sink files.Format", reflect.TypeFor[T](), err)
	}
	write := o.watchedJSON()
	if codec.LostInJSON(reflect.TypeFor[T](), false) == nil {
		return func(dst []byte, v T) ([]byte, error) { return write(dst, v) }, nil
	}
	if err := codec.LostInJSON(reflect.TypeFor[T](), true); err != nil {
		return nil, fmt.Errorf("%v cannot be written as JSON: %w, or give the sink files.Format", reflect.TypeFor[T](), err)
	}
	return func(dst []byte, v T) ([]byte, error) { return write(dst, &v) }, nil
}

// watchedJSON returns an appendJSON that refuses a type whose data it leaves out.
func (o *Options) watchedJSON() func(dst []byte, v any) ([]byte, error) {
	var watch codec.JSONWatch
	return func(dst []byte, v any) ([]byte, error) {
		dst, err := o.appendJSON(dst, v)
		if err != nil || !o.rules.RefusesRisks() {
			return dst, err
		}
		if lost := watch.Lost(v, ""); lost != nil {
			watch = codec.JSONWatch{} // it reports each type only once
			return dst, bolt.Permanent(fmt.Errorf("files.JSON loses data: %w", lost))
		}
		return dst, nil
	}
}

// jsonable returns why no value of a type can be written as JSON, with the name of the field if it is one of a struct.
func jsonable(t reflect.Type) error {
	defer func() { _ = recover() }() // a type's MarshalJSON need not accept its zero value
	_, err := json.Marshal(reflect.Zero(t).Interface())
	var unsupported *json.UnsupportedTypeError
	if !errors.As(err, &unsupported) {
		return nil // an error of the zero value only is not one of the type
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.IsExported() && jsonable(f.Type) != nil {
				return fmt.Errorf("field %s of type %v has no JSON form", f.Name, f.Type)
			}
		}
	}
	return fmt.Errorf("%v has no JSON form", unsupported.Type)
}
