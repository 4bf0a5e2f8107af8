package keyed

import (
	"bytes"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// This file has the kinds of values of formats 1 and 2. They are read under all rules, and written under the earlier ones.

// formerKind returns the kind that a type had in these formats. A type that had none has its latest one.
func formerKind(t reflect.Type, latest valueKind) valueKind {
	fields, name, flat := flatten(t, 0, nil, nil)
	kind, binary := formerBinaryKind(t)
	switch {
	case binary:
	case flat:
		kind = plainKind(t, name, fields)
	case msgpackTakes(t, nil):
		kind = msgpackKind(t)
	default:
		kind = latest
	}
	kind.olderNamed = func(name string) (valueKind, error) {
		if name == msgpackName && !binary {
			return msgpackKind(t), nil
		}
		return latest.olderNamed(name)
	}
	return kind
}

// formerBinaryKind returns the kind "binary" of a type that had it: one with MarshalBinary and UnmarshalBinary, if only
// those of an embedded field, or a value of a join.
func formerBinaryKind(t reflect.Type) (valueKind, bool) {
	if codec.IsSent(t) {
		return tupleKind(t)
	}
	p := reflect.PointerTo(t)
	return binaryKind(t), p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) && p.Implements(reflect.TypeFor[encoding.BinaryUnmarshaler]())
}

// tupleKind stores each value as a tuple.
func tupleKind(t reflect.Type) (valueKind, bool) {
	form, err := codec.For(t)
	if err != nil {
		return valueKind{}, false
	}
	tuples, err := form.Tuples()
	return valueKind{
		name: binaryName,
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			b, err := tuples.Encode(p)
			return append(dst, b...), err
		},
		read: func(src []byte, p unsafe.Pointer) error {
			return within(".", tuples.Decode(bytes.Clone(src), p))
		},
	}, err == nil
}

// msgpackKind stores values by msgpack, which has no zones. It reads their times in UTC, as the tuples of these formats
// brought them. That holds for the keys of maps too, so that a replay finds the keys which the first run found.
func msgpackKind(t reflect.Type) valueKind {
	times := slices.Contains(codec.Reachable(t), timeType)
	whole, _ := codec.WholeFor(t)
	return valueKind{
		name: msgpackName, foreign: true,
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			b, err := msgpack.Marshal(reflect.NewAt(t, p).Interface())
			return append(dst, b...), err
		},
		read: func(src []byte, p unsafe.Pointer) error {
			// The decoder believes lengths and recurses without bound, so only what has been checked is handed to it.
			if end, err := wire.Skip(src, 0, codec.MaxMsgpackDepth); err != nil || end != len(src) {
				return errValue
			}
			d := msgpack.GetDecoder()
			d.Reset(bytes.NewReader(src))
			d.DisallowUnknownFields(true) // it would be lost with the next snapshot
			err := d.Decode(reflect.NewAt(t, p).Interface())
			msgpack.PutDecoder(d)
			if err != nil {
				return fmt.Errorf("%w: it does not fit %v: %w: %s", ErrKind, t, err, keepField)
			}
			if times {
				toUTC(reflect.NewAt(t, p).Elem())
			}
			return checkIntegers(whole, t, src)
		},
	}
}

// checkIntegers returns the error for a stored integer that its field cannot hold: msgpack cuts it off
// silently. The codec notices, but is strict in other ways too, so its other errors do not count,
// except that for keys with pointers.
func checkIntegers(whole *codec.Whole, t reflect.Type, src []byte) error {
	if whole == nil {
		return nil
	}
	field, ok := errors.AsType[*tuple.FieldError](whole.Decode(src, reflect.New(t).UnsafePointer()))
	if ok && field.Want == codec.KeysByValue {
		return field
	}
	if !ok || !strings.HasPrefix(field.Want, "integer") {
		return nil
	}
	// What is stored must be an integer too: msgpack.Register may give an integer type any form.
	if _, err := strconv.ParseFloat(field.Got, 64); err == nil || strings.Contains(field.Got, "integer") {
		return field
	}
	return nil
}

// msgpackTakes reports whether formats 1 and 2 had a form for a type.
func msgpackTakes(t reflect.Type, above []reflect.Type) bool {
	if codec.Marshals(t) {
		return true
	}
	if slices.Contains(above, t) {
		return false
	}
	switch above = append(above, t); t.Kind() {
	case reflect.Slice, reflect.Array, reflect.Pointer:
		return msgpackTakes(t.Elem(), above)
	case reflect.Map:
		return msgpackTakes(t.Key(), above) && msgpackTakes(t.Elem(), above)
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Tag.Get("msgpack") != "-" && (!f.IsExported() || !msgpackTakes(f.Type, above)) {
				return false
			}
		}
		return true
	}
	return nameOfOne(t) != ""
}
