package stream

import (
	"fmt"
	"reflect"
	"unsafe"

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
		if ok = of.form.Decode(k.text(v), key.UnsafePointer()) == nil; !ok {
			return
		}
		if text, ok = "", true; of.typ.Kind() == reflect.Slice {
			text = string(key.Elem().Bytes())
		} else {
			text = fmt.Sprint(key.Elem())
		}
	}}, false)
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
