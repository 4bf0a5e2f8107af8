package parquet

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// A class is how a Go type is written and read.
type class byte

const (
	isUnfit   class = iota
	isPointer       // or an sql.Null type
	isStruct
	isList
	isMap
	isAny
	isBool
	isInt
	isUint
	isFloat
	isString
	isBytes
	isArray // of bytes
	isTime
	isDuration
	isRat
	isDecimal
	isOpaque // only its methods for text can handle it
)

var classes = map[row.Kind]class{
	row.Pointer: isPointer, row.Null: isPointer, row.Struct: isStruct, row.List: isList, row.Map: isMap, row.Any: isAny,
	row.Bool: isBool, row.Int: isInt, row.Uint: isUint, row.Float: isFloat, row.Text: isString, row.Bytes: isBytes,
	row.UUID: isArray, row.Fixed: isArray, row.Time: isTime, row.Duration: isDuration, row.Rat: isRat,
	row.Decimal: isDecimal,
}

// A field is a Go type in its place within the type of a row.
type field struct {
	tag
	path    string // of Go names
	index   []int  // in its struct
	t       reflect.Type
	class   class
	isKey   bool     // of a map
	isHeld  bool     // by a pointer
	textual bool     // it has MarshalText, or for reading UnmarshalText
	parts   []*field // the fields of a struct; key and value of a map; else the element, if any
}

// A tag holds for the field, and for what it points to, lists or maps to.
type tag struct {
	name             string
	optional         bool
	omits            bool   // NULL is read as zero
	option           string // the other one as it is written, if any
	kind             string // its first word
	precision, scale int
}

// in returns the field of a struct.
func (f *field) in(v reflect.Value) reflect.Value {
	for _, i := range f.index {
		v = v.Field(i)
	}
	return v
}

func (f *field) errorf(format string, args ...any) error {
	return fmt.Errorf("field %s: %w", cmp.Or(f.path, "of a row"), fmt.Errorf(format, args...))
}

// describe returns the field of a whole row.
func describe(t reflect.Type, writing bool) (*field, error) {
	f := &field{t: t}
	if t.Kind() == reflect.Struct && !row.IsValue(t) && t != row.RatType {
		f.class = isStruct
		return f, f.addMembers(writing, []reflect.Type{t})
	}
	if writing || t != reflect.TypeFor[map[string]any]() {
		return nil, errors.New("a row is a struct with a field for each column")
	}
	return f, f.classify(writing, nil)
}

// lostFields names the embedded fields of a row that have data but no column. It returns nil if there are none.
func lostFields(t reflect.Type, writing bool) error {
	inlines := func(f reflect.StructField) bool { return isGroup(f.Type, writing) }
	isColumn := func(_ reflect.Type, f reflect.StructField) bool {
		return f.IsExported() && (row.KindOf(f.Type) >= row.Any || hasText(f.Type, writing))
	}
	return codec.Mapping{Tag: "parquet", Inlines: inlines, Whole: isColumn}.Lost(t, "")
}

// isGroup reports whether a type is a struct whose fields are columns.
func isGroup(t reflect.Type, writing bool) bool {
	return t.Kind() == reflect.Struct && !row.IsValue(t) && t != row.RatType && !hasText(t, writing)
}

func classOf(t reflect.Type) class {
	class := classes[row.KindOf(t)]
	if t.Kind() == reflect.Array && (class != isArray || t.Len() == 0 || t.Len() >= 1<<15) {
		return isUnfit
	}
	return class
}

// hasText reports whether a type has a form as text, and that is not just the form of a field that it embeds.
func hasText(t reflect.Type, writing bool) bool {
	method := row.TextReader
	if writing {
		method = row.TextWriter
	}
	return t != row.TimeType && t != row.RatType && row.Has(t, method) && !codec.Hides(t, method.Method(0).Name)
}

// classify sets the class and the parts. Above has the types that hold this one.
func (f *field) classify(writing bool, above []reflect.Type) error {
	if slices.Contains(above, f.t) || len(above) > maxDepth/2 {
		return f.errorf("%v holds itself or is nested too deeply, and a Parquet schema cannot: give the field the tag `parquet:\"-\"`", f.t)
	}
	f.class, f.textual, above = classOf(f.t), hasText(f.t, writing), append(above, f.t)
	if f.textual && f.class < isAny {
		f.class = isOpaque
	}
	if row.KindOf(f.t) == row.Null && (f.isHeld || row.Nullable(row.Nullable(f.t)) != nil) {
		f.class = isStruct // a column has only one NULL
	}
	switch {
	case f.class == isUnfit, f.class == isAny && writing,
		f.t.Kind() == reflect.Pointer && f.t.Elem().Kind() == reflect.Pointer:
		return f.errorf("Parquet has no type for %v: choose another, or give the field the tag `parquet:\"-\"`", f.t)
	case f.class == isPointer:
		f.parts = []*field{{tag: f.tag, path: f.path, t: row.Nullable(f.t), isHeld: true}}
		return f.parts[0].classify(writing, above)
	case f.class == isMap:
		key := &field{tag: tag{name: "key"}, path: f.path, t: f.t.Key(), isKey: true}
		if err := key.classify(writing, above); err != nil || key.class <= isAny {
			return f.errorf("the key of a map is a string, a number or the like, and not %v", key.t)
		}
		f.parts = append(f.parts, key)
		fallthrough
	case f.class == isList:
		f.parts = append(f.parts, &field{tag: f.tag, path: f.path, t: f.t.Elem()})
		return f.parts[len(f.parts)-1].classify(writing, above)
	case !f.takesOption():
		return f.errorf("the option %s of its tag is not for %v", f.option, f.t)
	case f.class == isStruct:
		return f.addMembers(writing, above)
	}
	return nil
}

func (f *field) takesOption() bool {
	switch f.kind {
	case "date", "timestamp":
		return f.class == isTime
	case "duration":
		return f.class == isDuration
	case "uuid":
		return f.class == isArray && f.t.Len() == 16
	case "decimal":
		return f.textual || slices.Contains([]class{isInt, isUint, isFloat, isString, isRat, isDecimal}, f.class)
	}
	return true
}

// addMembers adds the fields of a struct, with those of the structs that it embeds. As in Go, a field hides a deeper one.
func (f *field) addMembers(writing bool, above []reflect.Type) (err error) {
	inlines := func(s reflect.StructField) bool {
		tag, err := parseTag(s.Tag.Get("parquet"))
		return s.Anonymous && err == nil && tag.name == "" && isGroup(s.Type, writing)
	}
	var all []*field
	for _, s := range row.Fields(f.t, "parquet", inlines) {
		m := &field{path: joinPath(f.path, s.Name), index: s.Index, t: s.Type}
		if m.tag, err = parseTag(s.Tag.Get("parquet")); err != nil {
			return m.errorf("%w", err)
		}
		switch {
		case m.name == "-":
		case s.Anonymous && m.name == "" && s.Type.Kind() == reflect.Pointer:
			err = m.errorf("it is an embedded pointer: embed the struct itself, or give the field a name")
		case s.IsExported():
			m.name = cmp.Or(m.name, s.Name)
			all, err = append(all, m), m.classify(writing, above)
		case s.Tag.Get("parquet") != "":
			err = m.errorf("it has a tag, and is not exported: begin its name with a capital")
		}
		if err != nil {
			return err
		}
	}
	visible, ambiguous := row.Visible(all, func(m *field) (string, int) { return m.name, len(m.index) })
	if ambiguous != nil {
		m := ambiguous[len(ambiguous)-1]
		return m.errorf("another field has the name %q too: rename one in its tag", m.name)
	}
	if visible == nil {
		return f.errorf("%v has no exported field", f.t)
	}
	f.parts = visible
	return nil
}

var (
	tagOptions  = regexp.MustCompile(`(?:[^,(]|\([^)]*\)?)+`)
	validOption = regexp.MustCompile(`^(?:date|uuid|(?:timestamp|duration)-(?:millis|micros|nanos)|decimal\(\d\d?,\d\d?\))$`)
)

func parseTag(text string) (t tag, err error) {
	t.name, text, _ = strings.Cut(text, ",")
	for _, option := range tagOptions.FindAllString(strings.ReplaceAll(text, " ", ""), -1) {
		if option == "optional" {
			t.optional = true
			continue
		}
		if row.IsOmit(option) {
			t.omits = true
			continue
		}
		if !validOption.MatchString(option) || t.option != "" {
			return t, fmt.Errorf("its tag has the option %q: give optional, omitzero, "+
				"and at most one of date, uuid, decimal(PRECISION,SCALE), "+
				"timestamp-UNIT and duration-UNIT, where UNIT is millis, micros or nanos", option)
		}
		kind, unit, _ := strings.Cut(option, "-")
		t.option, t.kind, t.scale = option, kind, map[string]int{"millis": 3, "micros": 6, "nanos": 9}[unit]
		if _, err := fmt.Sscanf(option, "decimal(%d,%d)", &t.precision, &t.scale); err == nil {
			if t.kind = "decimal"; t.precision < max(1, t.scale) || t.precision > maxDigits {
				return t, fmt.Errorf("its tag has %s: give a precision from 1 to %d, and a scale that is not above it", option, maxDigits)
			}
		}
	}
	return t, nil
}

// tens has the powers of ten up to the nanoseconds of a second.
var tens = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}
