package codec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// What an empty interface holds is written so that it comes back with its Go type:
//
//	nil, bool, float64, string, int    as msgpack has them
//	map[string]any, []any              likewise, a map in the order of its keys; the outermost one within
//	                                   wire.ExtDynamic, since JSON nests deeper than a tuple may
//	the others of dynamicTypes         within wire.ExtDynamic
//
// []byte is left out: it may be a view, and steps that keep values find views by the static type.

// The bytes for Go types that are written by cases of their own. A nil map or slice has them at any depth.
const (
	dynamicMap = iota + 0x80
	dynamicList
	dynamicMaps // []map[string]any
)

type dynamicType struct {
	typ reflect.Type
	*coder
}

// dynamicTypes holds the other types by their bytes. These are stored: only append. A registered codec
// does not count, so that every program reads the same.
var dynamicTypes = []dynamicType{
	0:                  {reflect.TypeFor[time.Time](), &coder{write: writeZoned, read: readZoned}},
	wire.DynamicNumber: plainType[json.Number](),
	plainType[int8](), plainType[int16](), plainType[int32](), plainType[int64](),
	plainType[uint](), plainType[uint8](), plainType[uint16](), plainType[uint32](), plainType[uint64](),
	plainType[float32](), plainType[time.Duration](),
	plainType[[]string](), plainType[[]int](), plainType[[]int64](), plainType[[]float64](),
	plainType[map[string]string](), plainType[map[string]int](), plainType[map[string]int64](), plainType[map[string]float64](),
}

func plainType[T any]() dynamicType {
	switch t := reflect.TypeFor[T](); t.Kind() {
	case reflect.Slice:
		return dynamicType{t, sliceOf(t, scalar(scalarKind(t.Elem())))}
	case reflect.Map:
		return dynamicType{t, mapOf(t, scalar(kindString), scalar(scalarKind(t.Elem())), false)}
	default:
		return dynamicType{t, scalar(scalarKind(t))}
	}
}

// A DynamicError reports that what an interface holds cannot be written. That may contain itself.
type DynamicError struct {
	typ reflect.Type // nil: it nests too deep
	key string       // of the innermost map around it
}

func (e *DynamicError) Error() string {
	switch {
	case e.typ == nil:
		return fmt.Sprintf("an any nests maps and slices more than %d deep, or contains itself: flatten it", wire.MaxDynamic)
	case e.key != "":
		return fmt.Sprintf("key %.80q: %v", e.key, &DynamicError{typ: e.typ})
	}
	return fmt.Sprintf("an any holds a %v: convert it to a string, a number, a time, []any or map[string]any, "+
		"or give it a field of its own type", e.typ)
}

// underKey notes in an error where in a map it has occurred.
func underKey(err error, key string) error {
	if e, ok := err.(*DynamicError); ok {
		e.key = cmp.Or(e.key, key)
	}
	return err
}

// isDynamic reports whether a type is an empty interface without a codec.
func isDynamic(t reflect.Type) bool {
	return t.Kind() == reflect.Interface && t.NumMethod() == 0 && formOf(t) == noForm
}

func dynamicCoder() *coder {
	return &coder{
		whole: true, nilable: true,
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) { return appendDynamic(dst, *(*any)(p), 0) },
		read: func(src []byte, p unsafe.Pointer) (rest []byte, err *tuple.FieldError) {
			if len(src) == 0 {
				return nil, wrong(wantDynamic, src)
			}
			*(*any)(p), rest, err = readDynamic(src, 0)
			return rest, err
		},
	}
}

// appendDynamic appends a value that is within so many maps and slices.
func appendDynamic(dst []byte, value any, depth int) (_ []byte, err error) {
	start := len(dst)
	switch v := value.(type) {
	case nil:
		return append(dst, wire.Nil), nil
	case bool:
		return wire.AppendBool(dst, v), nil
	case float64:
		return wire.AppendFloat(dst, v), nil
	case int:
		return wire.AppendInt(dst, int64(v)), nil
	case string:
		return append(wire.AppendStr(dst, len(v)), v...), nil
	case map[string]any:
		if depth > 0 && v != nil {
			return appendObject(dst, v, depth)
		}
		dst, err = appendObject(wire.BeginDynamic(dst, dynamicMap), v, depth)
	case []any:
		if depth > 0 && v != nil {
			return appendList(dst, v, depth)
		}
		dst, err = appendList(wire.BeginDynamic(dst, dynamicList), v, depth)
	case []map[string]any:
		dst, err = appendList(wire.BeginDynamic(dst, dynamicMaps), v, depth)
	default:
		t := reflect.TypeOf(v)
		i := slices.IndexFunc(dynamicTypes, func(d dynamicType) bool { return d.typ == t })
		if i < 0 {
			return dst, &DynamicError{typ: t}
		}
		own := reflect.New(t)
		own.Elem().Set(reflect.ValueOf(v))
		dst, err = dynamicTypes[i].write(wire.BeginDynamic(dst, byte(i)), own.UnsafePointer())
	}
	if err == nil {
		wire.EndDynamic(dst[start:])
	}
	return dst, err
}

func appendObject(dst []byte, m map[string]any, depth int) (_ []byte, err error) {
	switch {
	case m == nil:
		return append(dst, wire.Nil), nil
	case depth == wire.MaxDynamic:
		return dst, new(DynamicError)
	}
	keys := slices.AppendSeq(make([]string, 0, 16), maps.Keys(m))
	slices.Sort(keys)
	dst = wire.AppendMap(dst, len(m))
	for _, key := range keys {
		if dst, err = appendDynamic(append(wire.AppendStr(dst, len(key)), key...), m[key], depth+1); err != nil {
			return dst, underKey(err, key)
		}
	}
	return dst, nil
}

func appendList[T any](dst []byte, list []T, depth int) (_ []byte, err error) {
	switch {
	case list == nil:
		return append(dst, wire.Nil), nil
	case depth == wire.MaxDynamic:
		return dst, new(DynamicError)
	}
	dst = wire.AppendArray(dst, len(list))
	for i := 0; i < len(list) && err == nil; i++ {
		dst, err = appendDynamic(dst, list[i], depth+1)
	}
	return dst, err
}

const wantDynamic = "what an any may hold"

// readDynamic returns the value that src begins with, which shares nothing with src.
func readDynamic(src []byte, depth int) (v any, rest []byte, err *tuple.FieldError) {
	switch c := src[0]; {
	case c == wire.Nil:
		return nil, src[1:], nil
	case c == wire.True || c == wire.False:
		return c == wire.True, src[1:], nil
	case c == wire.Float64 || c == wire.Float32:
		x, _ := wire.Number(src)
		return x, src[wire.Width[c]:], nil
	case wire.IsMap(c):
		return readObject(src, depth)
	case wire.IsArray(c):
		return readList[any](src, depth)
	}
	if b, ok := wire.Content(src); ok && !wire.IsBinary(src[0]) {
		return string(b), after(src), nil
	}
	if n, negative, ok := wire.Integer(src); ok && uint64(int(n)) == n && int(n) < 0 == negative {
		return int(n), after(src), nil
	}
	if when, ok := wire.Timestamp(src); ok { // as a bolt emits it
		return when, after(src), nil
	}
	switch goType, value, ok := wire.Dynamic(src); {
	case goType == dynamicMap:
		v, _, err = readObject(value, depth)
	case goType == dynamicList:
		v, _, err = readList[any](value, depth)
	case goType == dynamicMaps:
		v, _, err = readList[map[string]any](value, depth)
	case ok && int(goType) < len(dynamicTypes):
		own := reflect.New(dynamicTypes[goType].typ)
		_, err = dynamicTypes[goType].read(value, own.UnsafePointer())
		v = own.Elem().Interface()
	default:
		err = wrong(wantDynamic, src)
	}
	return v, after(src), err
}

func readObject(src []byte, depth int) (map[string]any, []byte, *tuple.FieldError) {
	if src[0] == wire.Nil {
		return nil, src[1:], nil
	}
	n, rest, err := entries(src)
	if err != nil || depth == wire.MaxDynamic {
		return nil, nil, wrong(wantDynamic, src)
	}
	m := make(map[string]any, n)
	for ; n > 0 && err == nil; n-- {
		name, value, ok := entryName(rest)
		if !ok {
			return nil, nil, wrong("string", rest)
		}
		m[string(name)], rest, err = readDynamic(value, depth+1)
	}
	return m, rest, err
}

func readList[T any](src []byte, depth int) ([]T, []byte, *tuple.FieldError) {
	if src[0] == wire.Nil {
		return nil, src[1:], nil
	}
	n, rest, err := elements(src, wantDynamic)
	if err != nil || depth == wire.MaxDynamic {
		return nil, nil, wrong(wantDynamic, src)
	}
	list := make([]T, n)
	for i := range list {
		v, next, err := readDynamic(rest, depth+1)
		element, ok := v.(T)
		if err != nil || !ok && v != nil {
			return nil, nil, cmp.Or(err, wrong("map", rest))
		}
		list[i], rest = element, next
	}
	return list, rest, nil
}
