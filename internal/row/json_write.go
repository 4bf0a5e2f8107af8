package row

import (
	"bytes"
	"encoding"
	"errors"
	"reflect"
	"unicode/utf8"
)

// ErrNotUTF8 is the reason to refuse a string in a format whose text is Unicode.
var ErrNotUTF8 = errors.New("the text is not UTF-8: convert it, as with strings.ToValidUTF8, or make it a []byte")

// CheckWrittenJSON returns an error if encoding/json has replaced invalid bytes when it wrote a value as a record.
func CheckWrittenJSON(record []byte, v any) error {
	if !bytes.Contains(record, []byte(`\ufffd`)) { // a json.RawMessage may have that escape too, so the value decides
		return nil
	}
	return checkText(reflect.ValueOf(v), map[uintptr]bool{})
}

// checkText looks for invalid text. Above has the pointers that lead to the value, since a field that omitzero leaves
// out can close a cycle.
func checkText(v reflect.Value, above map[uintptr]bool) error {
	if !v.IsValid() {
		return nil
	}
	if v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface && Has(v.Type(), jsonWriters...) {
		return checkOwnText(v)
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return ErrNotUTF8
		}
	case reflect.Interface:
		return checkText(v.Elem(), above)
	case reflect.Pointer:
		at := v.Pointer() + v.Type().Elem().Size() // a struct and its first field share their beginning
		if above[at] {
			return nil
		}
		above[at] = true
		defer delete(above, at)
		return checkText(v.Elem(), above)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if err := checkText(v.Index(i), above); err != nil {
				return err
			}
		}
	case reflect.Map:
		for key, element := range v.Seq2() {
			if err := checkText(key, above); err != nil {
				return err
			}
			if err := checkText(element, above); err != nil {
				return err
			}
		}
	case reflect.Struct:
		for _, m := range JSONMembers(v.Type()) {
			field, _ := v.FieldByIndexErr(m.Index) // it is invalid behind a nil pointer
			if err := checkText(field, above); err != nil {
				return within("."+m.Path, err)
			}
		}
	}
	return nil
}

// checkOwnText is checkText for a type that converts itself.
func checkOwnText(v reflect.Value) error {
	if !v.CanInterface() || Has(v.Type(), jsonWriters[0]) {
		return nil
	}
	text, _ := As(v, v.Type()).Addr().Interface().(encoding.TextMarshaler).MarshalText()
	if !utf8.Valid(text) {
		return ErrNotUTF8
	}
	return nil
}
