package csv

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/askback/askback/internal/codec"
	source "github.com/askback/askback/internal/connector/source/reading"
)

// A kind is how the cells of a field are read and written.
type kind byte

const (
	kindString kind = iota + 1
	kindBytes
	kindText // by its methods
	kindInt
	kindUint
	kindFloat
	kindBool
	kindTime
	kindDuration
)

// typed reports whether the kind refuses words, and so tells a row of data from a header.
func (k kind) typed() bool { return k >= kindInt }

// A field is a part of a struct that has a column.
type field struct {
	name     string // of its column
	key      string // see keyOf
	path     string // in Go
	kind     kind
	pointer  bool
	optional bool
	place    reflect.Value // the field, in the one struct that a decoder or an encoder works on
}

// mayBeEmpty reports whether an empty cell can be a value of the field.
func (f *field) mayBeEmpty() bool { return f.pointer || !f.kind.typed() }

// quotesCount reports whether "" differs from an empty cell, as in PostgreSQL: only that is nil.
func (f *field) quotesCount() bool { return f.pointer && f.kind <= kindBytes }

var (
	unmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()
	marshaler   = reflect.TypeFor[encoding.TextMarshaler]()
)

// fieldsOf returns the fields of the struct at a place. Needed is the interface of a type with a
// text form of its own.
func fieldsOf(place reflect.Value, needed reflect.Type) ([]*field, error) {
	if place.Kind() != reflect.Struct || place.Type() == reflect.TypeFor[time.Time]() {
		return nil, fmt.Errorf("format.CSV[%v]: want a struct with a field for each column", place.Type())
	}
	fields, err := appendFields(nil, place, field{}, needed)
	if err != nil {
		return nil, fmt.Errorf("format.CSV[%v]: %w", place.Type(), err)
	}
	if len(fields) == 0 {
		return nil, fmt.Errorf("format.CSV[%v]: the struct has no exported field", place.Type())
	}
	return fields, nil
}

// lossOf returns the warning of the embedded fields that have data but no column, in the struct at an address.
func lossOf(value any, how string, needed reflect.Type) source.Loss {
	isCell := func(_ reflect.Type, f reflect.StructField) bool {
		k, _ := kindOf(f.Type, needed)
		return k != 0
	}
	embedded := func(f reflect.StructField) bool { return f.Anonymous }
	t := reflect.TypeOf(value).Elem()
	return source.LossOf(t, how, codec.Mapping{Tag: "csv", Inlines: embedded, Whole: isCell}.Lost(t, ""))
}

// appendFields appends the fields of a struct; outer has the beginnings of their names and paths.
func appendFields(fields []*field, of reflect.Value, outer field, needed reflect.Type) ([]*field, error) {
	for sf, place := range of.Fields() {
		tag := sf.Tag.Get("csv")
		if tag == "-" || !sf.IsExported() && !sf.Anonymous {
			continue
		}
		name, optional := strings.CutSuffix(tag, ",optional")
		f := field{name: outer.name + name, path: outer.path + sf.Name, optional: optional || outer.optional}
		if strings.HasSuffix(name, ",omitempty") {
			return nil, fmt.Errorf(`field %s: the tag has no option omitempty: use a pointer for empty cells, `+
				`and ",optional" for a column that may be missing`, f.path)
		}
		if name == "" {
			f.name += sf.Name
		}
		f.place = reflect.NewAt(sf.Type, place.Addr().UnsafePointer()).Elem() // an embedded type may be unexported
		t := sf.Type
		if f.pointer = t.Kind() == reflect.Pointer; f.pointer {
			t = t.Elem()
		}
		var lacks bool
		if f.kind, lacks = kindOf(t, needed); lacks {
			return nil, fmt.Errorf("field %s: %v has a text form, but no method %s: add it", f.path, t, needed.Method(0).Name)
		}
		if f.kind == 0 && sf.Type.Kind() == reflect.Struct {
			inner := field{name: f.name + ".", path: f.path + ".", optional: f.optional}
			if sf.Anonymous && name == "" {
				inner.name = outer.name
			}
			more, err := appendFields(fields, f.place, inner, needed)
			if err != nil {
				return nil, err
			}
			if len(more) > len(fields) || t.Size() == 0 || sf.Anonymous && !t.ConvertibleTo(reflect.TypeFor[time.Time]()) {
				fields = more
				continue
			}
		}
		if f.kind == 0 {
			return nil, fmt.Errorf("field %s of type %v does not fit into a cell: give the type a method %s, or the field the tag `csv:\"-\"`",
				f.path, sf.Type, needed.Method(0).Name)
		}
		if f.key = keyOf([]byte(f.name)); f.key == "" {
			return nil, fmt.Errorf("field %s: %q is no name of a column", f.path, f.name)
		}
		if i := slices.IndexFunc(fields, func(g *field) bool { return g.key == f.key }); i >= 0 {
			return nil, fmt.Errorf("fields %s and %s both have the column %q: give one another name in a tag", fields[i].path, f.path, f.name)
		}
		fields = append(fields, &f)
	}
	return fields, nil
}

// kindOf returns the kind of a type, 0 if it has none. A type with only the other half of a text
// form lacks a method: by its kind it would be read in one way and written in another.
func kindOf(t, needed reflect.Type) (k kind, lacks bool) {
	switch p := reflect.PointerTo(t); {
	case t == reflect.TypeFor[time.Time]():
		return kindTime, false
	case t == reflect.TypeFor[time.Duration]():
		return kindDuration, false
	case codec.Hides(t, needed.Method(0).Name, "csv"): // the method is that of one field of several
		return 0, false
	case p.Implements(needed):
		return kindText, false
	case p.Implements(marshaler) || p.Implements(unmarshaler):
		return 0, true
	}
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.String:
		return kindString, false
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return kindBytes, false
	case t.Kind() == reflect.Bool:
		return kindBool, false
	case zero.CanInt():
		return kindInt, false
	case zero.CanUint():
		return kindUint, false
	case zero.CanFloat():
		return kindFloat, false
	}
	return 0, false
}

// keyOf returns what counts of a column's name.
func keyOf(name []byte) string {
	return string(bytes.Map(fold, norm.NFD.Bytes(unguard(name))))
}

// fold returns a character as a key has it, -1 if it does not count.
func fold(c rune) rune {
	if isSpace(c) || c == '_' || c == '-' {
		return -1
	}
	return unicode.ToLower(unicode.ToUpper(c))
}

// hasKey reports whether keyOf(name) is key. It is asked of each cell of a file, so it looks no
// further than the first character that differs.
func hasKey(name []byte, key string) bool {
	rest := key
	for text := unguard(name); len(text) > 0; {
		c, size := rune(lower(text[0])), 1
		if c >= utf8.RuneSelf {
			c, size = utf8.DecodeRune(text)
			if parts := norm.NFD.Properties(text).Decomposition(); parts != nil {
				c, _ = utf8.DecodeRune(parts)
			}
			if unicode.Is(unicode.Hangul, c) { // its parts are in no table
				return !isASCII(key) && keyOf(name) == key
			}
			if c = fold(c); c >= 0 {
				next, _ := utf8.DecodeRuneInString(rest)
				return (c == next || unicode.IsMark(c)) && keyOf(name) == key // accents have an order of their own
			}
		} else if !isSpace(c) && c != '_' && c != '-' {
			if rest == "" || rune(rest[0]) != c {
				return false
			}
			rest = rest[1:]
		}
		text = text[size:]
	}
	return rest == ""
}

func isASCII(s string) bool { return utf8.RuneCountInString(s) == len(s) }

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// match returns the field of each column, nil where there is none, and the names of the required
// fields without a column.
func match(fields []*field, names []string) (columns []*field, found int, missing []string) {
	byKey := make(map[string]*field, len(fields))
	for _, f := range fields {
		byKey[f.key] = f
	}
	columns = make([]*field, len(names))
	has := map[*field]bool{}
	for i, name := range names {
		columns[i] = byKey[keyOf([]byte(name))]
		has[columns[i]] = true
	}
	for _, f := range fields {
		if has[f] {
			found++
		} else if !f.optional {
			missing = append(missing, f.name)
		}
	}
	return columns, found, missing
}

// checkDistinct refuses two columns of one field.
func checkDistinct(columns []*field, names []string) error {
	for i, f := range columns {
		if f == nil {
			continue
		}
		if first := slices.Index(columns, f); first < i {
			return fmt.Errorf("columns %d and %d, %q and %q, both belong to the field %s: rename one",
				first+1, i+1, names[first], names[i], f.path)
		}
	}
	return nil
}

// given returns the fields of the columns that format.Columns names.
func given(fields []*field, names []string) ([]*field, error) {
	columns, found, missing := match(fields, names)
	if len(missing) > 0 {
		return nil, fmt.Errorf("format.Columns lacks %s: add it, or give the field the tag `csv:\",optional\"`", list(missing))
	}
	if found == 0 {
		return nil, fmt.Errorf("format.Columns: no field has one of the columns %s", list(names))
	}
	if err := checkDistinct(columns, names); err != nil {
		return nil, fmt.Errorf("format.Columns: %w", err)
	}
	return columns, nil
}

func namesOf(fields []*field) (names []string) {
	for _, f := range fields {
		names = append(names, f.name)
	}
	return names
}

// list returns names for a message.
func list(names []string) string {
	const most = 40
	var quoted []string
	for _, name := range names[:min(len(names), most)] {
		quoted = append(quoted, show([]byte(name)))
	}
	if len(names) > most {
		quoted = append(quoted, fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(quoted, ", ")
}

// show returns the beginning of a cell for a message.
func show(text []byte) string {
	const most = 60
	if utf8.RuneCount(text) > most {
		return fmt.Sprintf("%.*q…", most, text)
	}
	return fmt.Sprintf("%q", text)
}
