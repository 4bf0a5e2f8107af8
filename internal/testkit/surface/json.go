package surface

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"
)

// JSON adds the path and the JSON type of each field that encoding/json can write for the type of
// a value. A field that may be left out or be a nil pointer is marked: readers must expect that.
func (l *List) JSON(name string, value any) {
	l.t.Helper()
	l.value("json "+name+": ", reflect.TypeOf(value), "", nil)
}

// Sample adds the path and the JSON type of each field of an object. It is for JSON that no Go
// type describes.
func (l *List) Sample(name string, text []byte) {
	l.t.Helper()
	var object map[string]any
	if err := json.Unmarshal(text, &object); err != nil {
		l.t.Fatalf("%s: %v: %s", name, err, text)
	}
	for key, value := range object {
		l.Add("json %s: .%s %s", name, key, kindOf(reflect.TypeOf(value)))
	}
}

// value adds a value and all within it. Around are the structs that it lies in.
func (l *List) value(path string, t reflect.Type, mark string, around []reflect.Type) {
	for ; t.Kind() == reflect.Pointer; t = t.Elem() {
		mark = cmp.Or(mark, " or null")
	}
	kind := kindOf(t)
	if kind == "" {
		l.t.Errorf("%s: the JSON of %v does not follow from its type: list a Sample of it", path, t)
		return
	}
	if !strings.HasSuffix(path, " ") { // the whole is no field
		l.Add("%s %s%s", path, kind, mark)
	}
	switch {
	case kind == "list":
		l.value(path+"[]", t.Elem(), "", around)
	case kind == "object" && t.Kind() == reflect.Map:
		l.value(path+".*", t.Elem(), "", around)
	case kind == "object" && !slices.Contains(around, t):
		l.fields(path, t, "", append(slices.Clip(around), t), map[string]bool{})
	}
}

// fields adds the fields of a struct. Taken are the names that its JSON object has so far.
func (l *List) fields(path string, t reflect.Type, mark string, around []reflect.Type, taken map[string]bool) {
	var tags []string
	var embedded []reflect.Type
	for f := range t.Fields() {
		tag, tagged := f.Tag.Lookup("json")
		if tagged {
			tags = append(tags, tag)
		}
		options := strings.Split(tag, ",")
		name, options := cmp.Or(options[0], f.Name), options[1:]
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch {
		case tag == "-":
		case f.Anonymous && (tag == "" || tag[0] == ',') && inner.Kind() == reflect.Struct:
			embedded = append(embedded, f.Type)
		case !f.IsExported():
		case taken[name]:
			l.t.Errorf("%s: two fields are called %q, so JSON drops one or both: rename one", path, name)
		default:
			taken[name] = true
			mark := mark
			if slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero") {
				mark = " optional"
			}
			if slices.Contains(options, "string") {
				f.Type = reflect.TypeFor[string]()
			}
			l.value(path+"."+name, f.Type, mark, around)
		}
	}
	l.structs[identity(t.Name(), tags)] = true
	for _, e := range embedded {
		if e.Kind() == reflect.Pointer {
			l.fields(path, e.Elem(), " optional", around, taken)
		} else {
			l.fields(path, e, mark, around, taken)
		}
	}
}

// kindOf names a type in the words of JSON; "" if it cannot. Integers, times and durations have
// words of their own, since a reader of one fails on other numbers and strings.
func kindOf(t reflect.Type) string {
	switch {
	case t == nil:
		return "null"
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case t == reflect.TypeFor[time.Duration]():
		return "nanoseconds"
	case t == reflect.TypeFor[json.RawMessage]():
		return "any"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()):
		return ""
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return "string"
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return "base64"
	case reflect.Zero(t).CanInt(), reflect.Zero(t).CanUint():
		return "integer"
	}
	return map[reflect.Kind]string{
		reflect.Bool: "boolean", reflect.String: "string", reflect.Float32: "number", reflect.Float64: "number",
		reflect.Slice: "list", reflect.Array: "list", reflect.Map: "object", reflect.Struct: "object",
	}[t.Kind()]
}
