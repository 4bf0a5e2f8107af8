package stream

import (
	"encoding"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/tuple"
)

// KeyOf returns the text of the key by which a tuple came to this task; false if it came in another way. The steps do not notice.
func (x *instance) KeyOf(t tuple.Tuple) (string, bool) {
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
func (x *instance) keyReader(t tuple.Tuple) func(tuple.Tuple) (string, bool) {
	in := x.op.input(t.Source().Operator, t.Stream())
	if in == nil || in.stream.key == nil || in.stream.key.err != nil {
		return nil
	}
	of, text, ok := in.stream.key, "", false
	k, key := of.keyer(), reflect.New(of.typ)
	take, err := in.stream.from.typ.take(t.Fields(), push{at: func(v unsafe.Pointer) {
		encoded, err := k.tryText(v)
		if ok = err == nil && of.form.Decode(encoded, key.UnsafePointer()) == nil; ok {
			text = keyText(key.Elem())
		}
	}}, x.rules, false)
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

// tryText is text with an error in place of the panic for a method of the key's type that fails.
func (k *keyer) tryText(v unsafe.Pointer) (text []byte, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case *codec.KeyError:
			err = r
		default:
			panic(r)
		}
	}()
	return k.text(v), nil
}
