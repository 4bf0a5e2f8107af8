package postgres

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	rowtype "github.com/askback/askback/internal/row"
	tables "github.com/askback/askback/table"
)

// A mirrorRow reads the value in one place. Its columns are sorted by name.
type mirrorRow struct {
	Config
	values
	unfit error
	most  int      // Config.Batch as it was given
	key   []int    // the columns that tell rows apart: all of them, if there is no Config.Key
	plain []bool   // by column: its field has no form of its own
	sides [][]side // by column: those in which its field lies
	text  []byte

	packing string // under Together, what the rows of all targets depend on
}

func newMirrorRow(c Config, place any) *mirrorRow {
	c.Held = cmp.Or(c.Held, c.Table+"_round")
	r := &mirrorRow{Config: c, most: c.Batch, values: values{place: reflect.ValueOf(place).Elem()}}
	r.unfit = cmp.Or(r.derive(&r.Config), r.normalize())
	switch {
	case r.unfit != nil:
	case c.Hold || c.WriteAgain || c.Delete.holds != nil:
		const text = "postgres: table %s: Config.Hold, Delete and WriteAgain are not for a mirror: remove them"
		r.unfit = fmt.Errorf(text, c.Table)
	case len(c.Table)-strings.LastIndex(c.Table, ".") > maxName && c.Held == c.Table+"_round":
		const text = "postgres: table %s: PostgreSQL would cut the name %s back to it: set Config.Held"
		r.unfit = fmt.Errorf(text, c.Table, c.Held)
	default:
		slices.SortFunc(r.Columns, func(a, b Column) int { return strings.Compare(a.Name, b.Name) })
		r.columns = nil
		r.unfit = r.derive(&r.Config)
		r.findFields()
	}
	return r
}

func (r *mirrorRow) findFields() {
	for _, name := range r.Key {
		r.key = append(r.key, r.column(name))
	}
	all := sidesOf(r.place)
	for i, field := range r.columns {
		if len(r.Key) == 0 {
			r.key = append(r.key, i)
		}
		r.plain = append(r.plain, !hasForm(field))
		r.sides = append(r.sides, slices.DeleteFunc(slices.Clone(all), func(s side) bool { return !s.holds(field) }))
	}
}

// encoding returns a text that changes if a deploy may give an unchanged row other values in the target: with the
// fields or tags of a document, a method that encodes a field, or Config.Location. It is "" for plain fields.
func (r *mirrorRow) encoding() string {
	var text strings.Builder
	if r.Location != nil {
		text.WriteString(r.Location.String())
	}
	for i, field := range r.columns {
		if form := describeEncoding(field.Type(), nil); form != "" {
			fmt.Fprint(&text, i, form)
		}
	}
	if text.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text.String())))
}

// describeEncoding is that for one type, which is a part of those above.
func describeEncoding(t reflect.Type, above []reflect.Type) (text string) {
	switch kind := rowtype.KindOf(t); {
	case t == rowtype.TimeType, t == rowtype.DecimalType, slices.Contains(above, t):
		return ""
	case kind == rowtype.Null:
		return describeEncoding(rowtype.Nullable(t), above)
	}
	for _, method := range []string{"Value", "MarshalText", "MarshalJSON"} {
		if _, has := reflect.PointerTo(t).MethodByName(method); has {
			text += method
		}
	}
	switch above = append(above, t); t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		text += describeEncoding(t.Elem(), above)
	case reflect.Struct:
		for f := range t.Fields() {
			text += fmt.Sprintf("{%s %q %v %v %s}", f.Name, f.Tag.Get("json"), f.Anonymous, f.Type.Kind(),
				describeEncoding(f.Type, above))
		}
	}
	return text
}

// A side is Left or Right of a table.Pair in the place of a mirrorRow.
type side struct{ row, has, hasOther reflect.Value }

// sidesOf returns those in a value, at any depth.
func sidesOf(v reflect.Value) (all []side) {
	if v.Kind() != reflect.Struct {
		return nil
	}
	t := v.Type()
	if t.PkgPath() == reflect.TypeFor[tables.Op]().PkgPath() && strings.HasPrefix(t.Name(), "Pair[") {
		hasLeft, hasRight := v.FieldByName("HasLeft"), v.FieldByName("HasRight")
		all = []side{{v.FieldByName("Left"), hasLeft, hasRight}, {v.FieldByName("Right"), hasRight, hasLeft}}
	}
	for i := range v.NumField() {
		all = append(all, sidesOf(v.Field(i))...)
	}
	return all
}

// holds reports whether a field is the side, or a part of it.
func (s side) holds(field reflect.Value) bool {
	from, at := s.row.UnsafeAddr(), field.UnsafeAddr()
	return from <= at && at+field.Type().Size() <= from+s.row.Type().Size()
}

// missing is false for a Pair that has neither side: no join has made it.
func (s side) missing() bool { return !s.has.Bool() && s.hasOther.Bool() }

// missing reports whether a column's field lies in a side that the row lacks.
func (r *mirrorRow) missing(column int) bool {
	return slices.ContainsFunc(r.sides[column], side.missing)
}

// appendKey appends bytes that differ for different keys. If the table takes two for one, the
// second insert fails.
func (r *mirrorRow) appendKey(dst []byte) ([]byte, error) {
	if r.unfit != nil {
		return dst, r.unfit
	}
	for k, i := range r.key {
		field := r.columns[i]
		if k > 0 {
			dst = append(dst, ',')
		}
		if len(r.sides[i]) > 0 && field.IsZero() && !r.missing(i) && r.tellsZero(i) {
			dst = append(dst, zeroMark...)
		}
		switch {
		case r.plain[i] && field.CanInt():
			dst = append(strconv.AppendInt(dst, field.Int(), 10), 0)
		case r.plain[i] && field.Kind() == reflect.String:
			dst = appendElement(dst, field.String())
		default:
			v, err := columnType{textual: true, location: time.UTC}.value(field)
			if err != nil {
				return dst, fmt.Errorf("postgres: table %s: key %q: %w", r.Table, r.Columns[i].Name, err)
			}
			if v == nil {
				dst = append(dst, null...)
			} else {
				dst = appendElement(dst, fmt.Sprint(v))
			}
		}
		dst = dst[:len(dst)-1] // without NUL, "askback state" shows it as text
	}
	return dst, nil
}

// zeroMark precedes a zero value in a key, if that is not the one of a missing side.
const zeroMark = "="

func (w write) hasZeroMark() bool {
	return strings.HasPrefix(w.key, zeroMark) || strings.Contains(w.key, ","+zeroMark)
}

// tellsZero reports whether the zero value of a column's field is not NULL, as a missing side is.
func (r *mirrorRow) tellsZero(column int) bool {
	v, _ := columnType{textual: true, location: time.UTC}.value(r.columns[column]) // appendKey meets the error
	return v != nil
}

// null is the element for NULL.
const null = "NULL\x00"

func appendElement(dst []byte, text string) []byte {
	return append(append(append(dst, '"'), arrayEscapes.Replace(text)...), '"', 0)
}

// encode sets the key and the values of a write, or else its flaw.
func (r *mirrorRow) encode(w *write, key []byte, to *target) {
	r.text = append(r.text[:0], key...)
	for i := range r.columns {
		var v any
		var err error
		if w.op != tables.Delete || slices.Contains(r.key, i) {
			v, err = r.parameter(i, to)
		}
		switch v := v.(type) {
		case int64:
			r.text = append(strconv.AppendInt(r.text, v, 10), 0)
		case string:
			r.text = appendElement(r.text, v)
		default:
			r.text = append(r.text, null...)
		}
		if err != nil {
			w.flaw = r.flaw(i, err, to)
		}
	}
	both := string(r.text)
	w.key, w.values = both[:len(key)], both[len(key):]
}

// parameter returns that of a column; nil if it has an error.
func (r *mirrorRow) parameter(column int, to *target) (any, error) {
	if to.nullsSide[column] && r.missing(column) {
		return nil, nil
	}
	v, err := to.types[column].field(r.columns[column])
	text, _ := v.(string)
	switch {
	case err != nil:
		return nil, err
	case strings.Contains(text, "\x00"):
		return nil, fmt.Errorf("the text %.80q has a NUL, which only bytea can hold", text)
	case to.checksText && !utf8.ValidString(text):
		return nil, fmt.Errorf("the text %.80q is not UTF-8, which only bytea can hold", text)
	}
	return v, nil
}

// flaw returns write.flaw, in characters that any database takes.
func (r *mirrorRow) flaw(column int, cause error, to *target) string {
	var key []string
	for _, i := range r.key {
		v, _ := to.types[i].field(r.columns[i]) // the cause tells of an error
		if v == nil {
			v = "NULL"
		}
		key = append(key, fmt.Sprint(v))
	}
	var text []byte
	for _, c := range fmt.Sprintf("%s: %.400v", r.showKey(key), cause) {
		if c < ' ' || c > '~' {
			text = fmt.Appendf(text, `\u%04x`, c)
		} else {
			text = append(text, byte(c))
		}
	}
	return string(appendElement(appendElement(nil, r.Columns[column].Name), string(text)))
}

// showKey returns a key as the server shows one.
func (r *mirrorRow) showKey(values []string) string {
	var names []string
	for _, i := range r.key {
		names = append(names, r.Columns[i].Name)
	}
	return fmt.Sprintf("(%s)=(%.200s)", strings.Join(names, ", "), strings.Join(values, ", "))
}
