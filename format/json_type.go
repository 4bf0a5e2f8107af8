package format

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// A jsonWay is reading or writing: the interfaces by which a type does that itself.
type jsonWay struct{ json, text reflect.Type }

var (
	jsonReading = jsonWay{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}
	jsonWriting = jsonWay{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()}
)

// method returns the name of the method that encoding/json calls for a type, or "".
func (w jsonWay) method(t reflect.Type) string {
	for _, m := range []reflect.Type{w.json, w.text} {
		if reflect.PointerTo(t).Implements(m) {
			return m.Method(0).Name
		}
	}
	return ""
}

// A jsonPart is a type, and the field that leads to it.
type jsonPart struct {
	t     reflect.Type
	field string
}

// parts appends t and each type that encoding/json reaches from it, once.
func (w jsonWay) parts(all []jsonPart, t reflect.Type, field string) []jsonPart {
	if slices.ContainsFunc(all, func(p jsonPart) bool { return p.t == t }) {
		return all
	}
	if all = append(all, jsonPart{t, field}); w.method(t) != "" {
		return all
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		all = w.parts(all, t.Elem(), field)
	case reflect.Struct:
		for _, f := range jsonFields(t) {
			all = w.parts(all, f.Type, strings.TrimPrefix(field+"."+f.Name, "."))
		}
	}
	return all
}

// jsonFields returns the fields of a struct that encoding/json looks at.
func jsonFields(t reflect.Type) (fields []reflect.StructField) {
	for f := range t.Fields() {
		if f.Tag.Get("json") != "-" && (f.IsExported() || f.Anonymous && jsonPointee(f.Type).Kind() == reflect.Struct) {
			fields = append(fields, f)
		}
	}
	return fields
}

func jsonPointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// jsonObject reports whether the values of a type are objects, so that an array is none of them.
func jsonObject(t reflect.Type) bool {
	t = jsonPointee(t)
	return (t.Kind() == reflect.Struct || t.Kind() == reflect.Map) && jsonReading.method(t) == ""
}

// jsonFitsAs is jsonFits for a type that is converted as its twin. The error is that of the type, which has the names
// that the user knows.
func jsonFitsAs(t, twin reflect.Type, w jsonWay) error {
	err := jsonFits(t, w)
	if err != nil && twin != t && jsonFits(twin, w) == nil { // such as a []Day, which has no exported field
		return nil
	}
	return err
}

// jsonFits returns why encoding/json would fail at each value of a type, or lose a part in silence.
func jsonFits(t reflect.Type, w jsonWay) error {
	for _, p := range w.parts(nil, t, "") {
		t, field, what := p.t, p.field, "it"
		if field != "" {
			what = fmt.Sprintf("%v, in field %s,", t, field)
		}
		if m := w.method(t); m != "" {
			if codec.Hides(t, m, "json") {
				return fmt.Errorf("%s has the method %s of an embedded field, which leaves out its other fields: "+
					"name that field instead of embedding it (%s), or give the type a %[2]s of its own",
					what, m, jsonLender(t, m))
			}
			continue
		}
		none := false
		switch t.Kind() {
		case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
			none = true
		case reflect.Interface:
			none = w == jsonReading && t.NumMethod() > 0
		case reflect.Map:
			none = !jsonPlainKey(t.Key()) && !t.Key().Implements(w.text) && !reflect.PointerTo(t.Key()).Implements(w.text)
		case reflect.Struct:
			for f := range t.Fields() {
				if tag := f.Tag.Get("json"); tag != "" && tag != "-" && !f.IsExported() && !f.Anonymous {
					return fmt.Errorf("%s has a json tag on the field %s, which is not exported: "+
						"begin its name with a capital letter", what, f.Name)
				}
			}
			if field == "" && t.NumField() > 0 && len(jsonFields(t)) == 0 {
				return fmt.Errorf("%v has no exported field: begin their names with capital letters", t)
			}
		}
		switch {
		case none && field != "":
			return fmt.Errorf("%s has no JSON form: give the field another type, or the tag `json:\"-\"`", what)
		case none:
			return fmt.Errorf("%v has no JSON form", t)
		}
	}
	return nil
}

// jsonLender returns the name of the embedded field from which a struct has a method.
func jsonLender(t reflect.Type, method string) string {
	for f := range t.Fields() {
		_, has := reflect.PointerTo(jsonPointee(f.Type)).MethodByName(method)
		if f.Anonymous && has {
			return f.Name
		}
	}
	return "an interface"
}

func jsonPlainKey(t reflect.Type) bool {
	return t.Kind() == reflect.String || t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr
}

// jsonKeepsAddress reports whether a type is written the same where it has no address, as in a map.
func jsonKeepsAddress(t reflect.Type) bool {
	return !slices.ContainsFunc(jsonWriting.parts(nil, t, ""), func(p jsonPart) bool {
		byAddress := func(m reflect.Type) bool { return reflect.PointerTo(p.t).Implements(m) && !p.t.Implements(m) }
		return byAddress(jsonWriting.json) || byAddress(jsonWriting.text)
	})
}

var jsonPlainName = regexp.MustCompile(`^[A-Za-z0-9_@$][A-Za-z0-9_@$.:/ -]*$`)

// jsonNames appends the names of a struct's fields, those of embedded structs included, in lower
// case and without _ and -. It reports whether names and tags are all of the usual kind.
func jsonNames(t reflect.Type, names []string) (_ []string, ok bool) {
	for _, f := range jsonFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous {
			if f.Tag.Get("json") != "" || f.Type.Kind() != reflect.Struct ||
				jsonReading.method(f.Type) != "" || jsonWriting.method(f.Type) != "" {
				return nil, false
			}
			if names, ok = jsonNames(f.Type, names); !ok {
				return nil, false
			}
			continue
		}
		if name == "" {
			name = f.Name
		}
		for option := range strings.SplitSeq(options, ",") {
			if option != "" && option != "omitempty" && option != "omitzero" {
				return nil, false
			}
		}
		if !jsonPlainName.MatchString(name) {
			return nil, false
		}
		names = append(names, jsonFold(name))
	}
	return names, true
}

func jsonFold(name string) string { return strings.Map(row.Fold, name) }
