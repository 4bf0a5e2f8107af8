package parquet

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec"
)

// A class is how a Go type is written and read.
type class byte

const (
	isUnfit class = iota
	isPointer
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
	isOpaque // only its methods for text can handle it
)

var classes = map[reflect.Type]class{
	reflect.TypeFor[time.Time](): isTime, reflect.TypeFor[time.Duration](): isDuration, reflect.TypeFor[big.Rat](): isRat, reflect.TypeFor[any](): isAny,
}

// A field is a Go type in its place within the type of a row.
type field struct {
	tag
	path    string // of Go names
	index   []int  // in its struct
	t       reflect.Type
	class   class
	isKey   bool     // of a map
	textual bool     // it has MarshalText, or for reading UnmarshalText
	parts   []*field // the fields of a struct; key and value of a map; else the element, if any
}

// A tag holds for the field, and for what it points to, lists or maps to.
type tag struct {
	name             string
	optional         bool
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
	if t.Kind() == reflect.Struct && classes[t] == isUnfit {
		f.class = isStruct
		return f, f.addMembers(t, nil, writing, []reflect.Type{t})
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
		return f.IsExported() && (classes[f.Type] != isUnfit || hasText(f.Type, writing))
	}
	return codec.Mapping{Tag: "parquet", Inlines: inlines, Whole: isColumn}.Lost(t, "")
}

// isGroup reports whether a type is a struct whose fields are columns.
func isGroup(t reflect.Type, writing bool) bool {
	return classOf(t) == isStruct && !hasText(t, writing)
}

func classOf(t reflect.Type) class {
	switch k, zero := t.Kind(), reflect.Zero(t); {
	case classes[t] != isUnfit:
		return classes[t]
	case zero.CanInt():
		return isInt
	case zero.CanUint():
		return isUint
	case zero.CanFloat():
		return isFloat
	case k == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return isBytes
	case k == reflect.Array && t.Elem().Kind() == reflect.Uint8 && t.Len() > 0 && t.Len() < 1<<15:
		return isArray
	}
	return map[reflect.Kind]class{reflect.Pointer: isPointer, reflect.Struct: isStruct, reflect.Slice: isList, reflect.Map: isMap,
		reflect.Bool: isBool, reflect.String: isString}[t.Kind()]
}

// hasText reports whether a type has a form as text, and that is not just the form of a field that it embeds.
func hasText(t reflect.Type, writing bool) bool {
	method := reflect.TypeFor[encoding.TextUnmarshaler]()
	if writing {
		method = reflect.TypeFor[encoding.TextMarshaler]()
	}
	return classes[t] == isUnfit && reflect.PointerTo(t).Implements(method) && !codec.Hides(t, method.Method(0).Name)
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
	switch {
	case f.class == isUnfit, f.class == isAny && writing, f.class == isPointer && f.t.Elem().Kind() == reflect.Pointer:
		return f.errorf("Parquet has no type for %v: choose another, or give the field the tag `parquet:\"-\"`", f.t)
	case f.class == isMap:
		key := &field{tag: tag{name: "key"}, path: f.path, t: f.t.Key(), isKey: true}
		if err := key.classify(writing, above); err != nil || key.class <= isAny {
			return f.errorf("the key of a map is a string, a number or the like, and not %v", key.t)
		}
		f.parts = append(f.parts, key)
		fallthrough
	case f.class == isPointer || f.class == isList:
		f.parts = append(f.parts, &field{tag: f.tag, path: f.path, t: f.t.Elem()})
		return f.parts[len(f.parts)-1].classify(writing, above)
	case !f.takesOption():
		return f.errorf("the option %s of its tag is not for %v", f.option, f.t)
	case f.class == isStruct:
		return f.addMembers(f.t, nil, writing, above)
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
		return f.textual || slices.Contains([]class{isInt, isUint, isFloat, isString, isRat}, f.class)
	}
	return true
}

// addMembers adds the fields of a struct, with those of the structs that it embeds. As in Go, a field hides a deeper one.
func (f *field) addMembers(t reflect.Type, index []int, writing bool, above []reflect.Type) (err error) {
	for s := range t.Fields() {
		m := &field{path: joinPath(f.path, s.Name), index: slices.Concat(index, s.Index), t: s.Type}
		if m.tag, err = parseTag(s.Tag.Get("parquet")); err != nil {
			return m.errorf("%w", err)
		}
		switch embedded := s.Anonymous && m.name == ""; {
		case m.name == "-":
		case embedded && isGroup(s.Type, writing):
			err = f.addMembers(s.Type, m.index, writing, above)
		case embedded && s.Type.Kind() == reflect.Pointer:
			err = m.errorf("it is an embedded pointer: embed the struct itself, or give the field a name")
		case s.IsExported():
			m.name = cmp.Or(m.name, s.Name)
			f.parts, err = append(f.parts, m), m.classify(writing, above)
		case s.Tag.Get("parquet") != "":
			err = m.errorf("it has a tag, and is not exported: begin its name with a capital")
		}
		if err != nil {
			return err
		}
	}
	if index != nil {
		return nil
	}
	all := slices.Clone(f.parts)
	f.parts = slices.DeleteFunc(f.parts, func(m *field) bool {
		return slices.ContainsFunc(all, func(o *field) bool { return o.name == m.name && len(o.index) < len(m.index) })
	})
	for i, m := range f.parts {
		if slices.ContainsFunc(f.parts[:i], func(o *field) bool { return o.name == m.name }) {
			return m.errorf("another field has the name %q too: rename one in its tag", m.name)
		}
	}
	if len(f.parts) == 0 {
		return f.errorf("%v has no exported field", t)
	}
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
		if !validOption.MatchString(option) || t.option != "" {
			return t, fmt.Errorf("its tag has the option %q: give optional, and at most one of date, uuid, decimal(PRECISION,SCALE), "+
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
