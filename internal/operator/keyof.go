package operator

import (
	"encoding"
	"fmt"
	"reflect"
	"strings"

	"github.com/askback/askback/tuple"
)

// KeyOf returns the text of the key by which a tuple came to this task; false if it came in another way. The steps do not notice.
func (x *Instance) KeyOf(t tuple.Tuple) (string, bool) {
	key, known := x.keys[t.Fields()]
	if !known {
		key = x.keyReader(t)
		if x.keys == nil {
			x.keys = make(map[*tuple.Fields]func(tuple.Tuple) (string, bool))
		}
		x.keys[t.Fields()] = key
	}
	if key == nil {
		return "", false
	}
	return key(t)
}

// keyReader makes the function that returns the keys of an input's tuples; nil if they have none.
func (x *Instance) keyReader(t tuple.Tuple) func(tuple.Tuple) (string, bool) {
	i := x.op.input(t.Source().Operator, t.Stream())
	if i < 0 || x.op.Inputs[i].Key == nil {
		return nil
	}
	in, text, ok := x.op.Inputs[i], "", false
	k, key := in.Key.Keyer(), reflect.New(in.Key.Type)
	take, err := in.Type.take(t.Fields(), Push{At: func(v Ref) {
		encoded, err := k.tryText(v)
		if ok = err == nil && k.Form.Decode(encoded, key.UnsafePointer()) == nil; ok {
			text = keyText(key.Elem())
		}
	}}, x, false)
	if err != nil {
		return nil
	}
	return func(t tuple.Tuple) (string, bool) {
		if ok = false; take(t) != nil {
			return "", false
		}
		return text, ok
	}
}

// keyText returns the text of a key or of a part of one, which has an address: its methods may be those of the pointer.
func keyText(key reflect.Value) string {
	if !key.CanInterface() {
		return fmt.Sprint(key)
	}
	if key.Kind() == reflect.Pointer && !key.IsNil() {
		return keyText(key.Elem())
	}
	switch own := key.Addr().Interface().(type) {
	case fmt.Stringer:
		return fmt.Sprint(own)
	case encoding.TextMarshaler:
		if text, err := own.MarshalText(); err == nil {
			return string(text)
		}
	}
	switch {
	case key.Kind() == reflect.Slice && key.Type().Elem().Kind() == reflect.Uint8:
		return string(key.Bytes())
	case key.Kind() == reflect.Struct:
		var parts []string
		for _, field := range key.Fields() {
			parts = append(parts, keyText(field))
		}
		return "{" + strings.Join(parts, " ") + "}"
	}
	return fmt.Sprint(key)
}
