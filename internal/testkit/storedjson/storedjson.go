// Package storedjson checks that a Go type still reads the JSON that releases have stored.
package storedjson

import (
	"cmp"
	"encoding"
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// Check fails the test for each line of the file that type T lacks. A line is the path of a stored field and its
// JSON type, such as ".use.args[] string". Fields that the file lacks are only logged: add them at a release.
func Check[T any](t testing.TB, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	present := fields{}
	present.addValue("", reflect.TypeFor[T](), nil)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if !present[line] {
			t.Errorf("%v has lost the stored field %q: restore it, or migrate the stored data and edit %s",
				reflect.TypeFor[T](), line, file)
		}
		delete(present, line)
	}
	for _, line := range slices.Sorted(maps.Keys(present)) {
		t.Logf("not yet in %s: %s", file, line)
	}
}

// fields is a set of lines, each with a path and a JSON type.
type fields map[string]bool

// addValue adds a value and all within it. The enclosing structs end the recursion of a type that contains itself.
func (f fields) addValue(path string, t reflect.Type, enclosing []reflect.Type) {
	t = dereference(t)
	kind := kindOf(t)
	if path != "" {
		f[path+" "+kind] = true
	}
	switch {
	case kind == "list":
		f.addValue(path+"[]", t.Elem(), enclosing)
	case kind == "object" && t.Kind() == reflect.Map:
		f.addValue(path+".*", t.Elem(), enclosing)
	case kind == "object" && !slices.Contains(enclosing, t):
		f.addStruct(path, t, append(slices.Clip(enclosing), t))
	}
}

func (f fields) addStruct(path string, t reflect.Type, enclosing []reflect.Type) {
	for field := range t.Fields() {
		tag := field.Tag.Get("json")
		options := strings.Split(tag, ",")
		name := cmp.Or(options[0], field.Name)
		switch {
		case field.Anonymous && options[0] == "" && dereference(field.Type).Kind() == reflect.Struct:
			f.addStruct(path, dereference(field.Type), enclosing)
		case tag == "-" || !field.IsExported():
		case slices.Contains(options[1:], "string"):
			f[path+"."+name+" string"] = true
		default:
			f.addValue(path+"."+name, field.Type, enclosing)
		}
	}
}

func dereference(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// kindOf names a type in the words of JSON. Integers, times and durations have words of their own, since a reader of
// one rejects other numbers and strings.
func kindOf(t reflect.Type) string {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case t == reflect.TypeFor[time.Duration]():
		return "nanoseconds"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()):
		return "any"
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
