package csv

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/askback/askback/internal/codec"
	rows "github.com/askback/askback/internal/row"
)

// A kind is how the cells of a field are read and written.
type kind byte

const (
	kindString kind = iota + 1
	kindBytes
	kindText // by its methods
	kindInt
	kindUint
	kindDecimal
	kindFloat
	kindBool
	kindTime
	kindDuration
	kindUUID
)

var kinds = map[rows.Kind]kind{
	rows.Text: kindString, rows.Bytes: kindBytes, rows.Int: kindInt, rows.Uint: kindUint, rows.Decimal: kindDecimal,
	rows.Float: kindFloat, rows.Bool: kindBool, rows.Time: kindTime, rows.Duration: kindDuration, rows.UUID: kindUUID,
}

// typed reports whether the kind refuses words, and so tells a row of data from a header.
func (k kind) typed() bool { return k >= kindInt }

// A field is a part of a struct that has a column.
type field struct {
	name     string // of its column
	key      string // see keyOf
	path     string // in Go
	kind     kind
	pointer  bool // or an sql.Null type
	isTime   bool // though it has the kind kindText
	optional bool
	omits    bool          // an empty cell is zero
	inFolder bool          // the name of a folder holds its value, so the header may lack it
	place    reflect.Value // the field, in the one struct that a decoder or an encoder works on

	// An sql.Null type has a field for each of its two parts. Both have the same whole, which takes their place where a
	// table has one column for the type.
	whole *field
}

// mayBeEmpty reports whether an empty cell can be a value of the field.
func (f *field) mayBeEmpty() bool { return f.pointer || f.omits || !f.kind.typed() }

// quotesCount reports whether "" differs from an empty cell, as in PostgreSQL: only that is nil.
func (f *field) quotesCount() bool { return f.pointer && f.kind <= kindBytes }

var (
	unmarshaler = rows.TextReader
	marshaler   = rows.TextWriter
)

// fieldsOf returns the fields of the struct at a place. Needed is the interface of a type with a
// text form of its own.
func fieldsOf(place reflect.Value, needed reflect.Type) ([]*field, error) {
	if place.Kind() != reflect.Struct || rows.IsValue(place.Type()) {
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

// lossOf returns the reason to refuse the struct at an address, if it has embedded fields with data but no column.
func lossOf(value any, how string, needed reflect.Type) error {
	isCell := func(_ reflect.Type, f reflect.StructField) bool {
		k, _ := kindOf(f.Type, needed)
		return k != 0
	}
	embedded := func(f reflect.StructField) bool { return f.Anonymous }
	t := reflect.TypeOf(value).Elem()
	return rows.Lost(t, how, codec.Mapping{Tag: "csv", Inlines: embedded, Whole: isCell}.Lost(t, ""))
}

// appendFields appends the fields of a struct; outer has the beginnings of their names and paths.
func appendFields(fields []*field, of reflect.Value, outer field, needed reflect.Type) ([]*field, error) {
	inlines := func(f reflect.StructField) bool {
		k, lacks := kindOf(f.Type, needed)
		return rows.Embeds(f) && f.Tag.Get("csv") == "" && k == 0 && !lacks
	}
	for _, sf := range rows.Fields(of.Type(), "csv", inlines) {
		tag, place := sf.Tag.Get("csv"), of.FieldByIndex(sf.Index)
		if !sf.IsExported() && !sf.Anonymous {
			continue
		}
		name, optional, omits := parseTag(tag)
		f := field{name: outer.name + name, path: outer.path + sf.Path, optional: optional || outer.optional}
		f.omits = omits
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
			if rows.KindOf(t) == rows.Null {
				f.standFor(more[len(fields):], needed)
			}
			if len(more) > len(fields) || t.Size() == 0 || sf.Anonymous {
				fields = more
				continue
			}
		}
		if f.kind == 0 {
			return nil, fmt.Errorf("field %s of type %v does not fit into a cell: give the type a method %s, or the field the tag `csv:\"-\"`",
				f.path, sf.Type, needed.Method(0).Name)
		}
		f.isTime = rows.KindOf(t) == rows.Time && !rows.Overrides(t, needed)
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

// parseTag cuts the options from the end of a tag. The name of a column may have commas too.
func parseTag(tag string) (name string, optional, omits bool) {
	for {
		i := strings.LastIndexByte(tag, ',')
		option := tag[i+1:]
		if i < 0 || option != "optional" && !rows.IsOmit(option) {
			return tag, optional, omits
		}
		optional = optional || option == "optional"
		omits = omits || rows.IsOmit(option)
		tag = tag[:i]
	}
}

// standFor makes a field of an sql.Null type the whole of its parts, if its value fits into a cell.
func (f *field) standFor(parts []*field, needed reflect.Type) {
	k, _ := kindOf(rows.Nullable(f.place.Type()), needed)
	if k == 0 {
		return
	}
	whole := *f
	whole.kind, whole.pointer, whole.key, whole.isTime = k, true, keyOf([]byte(f.name)), parts[0].isTime
	for _, part := range parts {
		part.whole = &whole
	}
}

// kindOf returns the kind of a type, 0 if it has none. A type with only the other half of a text
// form lacks a method: by its kind it would be read in one way and written in another.
func kindOf(t, needed reflect.Type) (k kind, lacks bool) {
	k = kinds[rows.KindOf(t)]
	switch {
	case t == rows.TimeType, k == kindDecimal && !rows.Overrides(t, marshaler, unmarshaler):
		return k, false
	case codec.Hides(t, needed.Method(0).Name, "csv"): // the method is that of one field of several
		return 0, false
	case rows.Has(t, needed):
		return kindText, false
	case rows.Has(t, marshaler, unmarshaler):
		return 0, true
	}
	return k, false
}

// keyOf returns what counts of a column's name.
func keyOf(name []byte) string {
	return string(bytes.Map(fold, norm.NFD.Bytes(unguard(name))))
}

// fold returns a character as a key has it, -1 if it does not count.
func fold(c rune) rune {
	if isSpace(c) {
		return -1
	}
	return rows.Fold(c)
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
		if f.whole != nil && !slices.ContainsFunc(fields, func(g *field) bool { return g.whole == f.whole && has[g] }) {
			f = f.whole
			if byKey[f.key] == f { // its other part has done this
				continue
			}
			if byKey[f.key] == nil {
				byKey[f.key], has[f] = f, take(f, columns, names)
			}
		}
		if has[f] {
			found++
		} else if !f.optional && !f.inFolder {
			missing = append(missing, f.name)
		}
	}
	return columns, found, missing
}

// take gives a field the columns of its name, and reports whether there is one.
func take(f *field, columns []*field, names []string) (found bool) {
	for i, name := range names {
		if keyOf([]byte(name)) == f.key {
			columns[i], found = f, true
		}
	}
	return found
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
