package keyed

import (
	"encoding"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/tuple"
)

// A valueKind knows how the values of one map are stored and read.
type valueKind struct {
	// name is stored with the values.
	name string
	// olderNamed returns how values that were stored under another name are read as the type of today.
	olderNamed func(name string) (valueKind, error)
	// foreign means that write and read call code of the user's, or of msgpack, which might panic.
	foreign bool
	// count means that the value is one int64, stored as a varint. Most are, and they are written and read without a call.
	count bool
	// loss is that of codec.Whole.
	loss error
	// write appends the value at p.
	write func(dst []byte, p unsafe.Pointer) ([]byte, error)
	// read reads the value that is the whole of src into the zero value at p, and shares nothing with src.
	// The error is a *tuple.FieldError if src is a value, but not one that the type can hold.
	read func(src []byte, p unsafe.Pointer) error
}

// valueKindOf chooses the way to store a type: by its own MarshalBinary; field by field, which is fastest, if it consists
// of numbers, texts, bytes, truth values and slices of these only; else by the codec of tuples.
func valueKindOf(t reflect.Type) (valueKind, error) {
	whole, err := codec.WholeFor(t)
	fields, name, flat := flatten(t, 0, nil, nil)
	var kind valueKind
	switch {
	case codec.OwnBinary(t):
		kind = binaryKind(t)
	case flat && (err != nil || !whole.HasForms()):
		kind = plainKind(t, name, fields)
	case err != nil:
		return valueKind{}, err
	default:
		kind = wholeKind(whole)
		kind.loss = whole.Loss()
	}
	kind.olderNamed = func(name string) (valueKind, error) {
		switch {
		case name == binaryName:
			if former, ok := formerBinaryKind(t); ok {
				return former, nil
			}
			return valueKind{}, fmt.Errorf("%w: %v wrote its values itself, and has no MarshalBinary and UnmarshalBinary now: %s", ErrKind, t, keepType)
		case codec.OwnBinary(t):
			return valueKind{}, fmt.Errorf("%w: its values are %.200q, and their type has MarshalBinary and UnmarshalBinary now: %s", ErrKind, name, keepType)
		case name == msgpackName:
			return msgpackKind(t), nil
		case name == wholeName && err != nil:
			return valueKind{}, fmt.Errorf("%w: its values are stored by the names of exported fields: %w; or %s", ErrKind, err, secondMap)
		case name == wholeName:
			return wholeKind(whole), nil
		}
		fields, err := matchStored(name, t)
		return plainKind(t, name, fields), err
	}
	return kind, nil
}

// The names of kinds that are not plain, whose names are those of their fields.
const (
	binaryName  = "binary"
	wholeName   = "codec"
	msgpackName = "msgpack" // of formats 1 and 2
)

func wholeKind(whole *codec.Whole) valueKind {
	return valueKind{name: wholeName, write: whole.Append, read: whole.Decode}
}

func binaryKind(t reflect.Type) valueKind {
	appends := codec.Declares(t, "AppendBinary") // that of an embedded time writes only the time
	unmarshal := codec.BinaryReader(t)
	return valueKind{
		name: binaryName, foreign: true,
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			if a, ok := reflect.NewAt(t, p).Interface().(encoding.BinaryAppender); ok && appends {
				return a.AppendBinary(dst)
			}
			b, err := reflect.NewAt(t, p).Interface().(encoding.BinaryMarshaler).MarshalBinary()
			return append(dst, b...), err
		},
		read: func(src []byte, p unsafe.Pointer) error {
			if err := unmarshal(src, p); err != nil { // the checksum was right, so an earlier version wrote these bytes
				return fmt.Errorf("%w: UnmarshalBinary of %v rejects it: %w: %s", ErrKind, t, err, keepType)
			}
			return nil
		},
	}
}

// A field is one number, text, slice or truth value inside a value.
type field struct {
	offset uintptr
	kind   reflect.Kind
	list   *list   // of a slice other than []byte
	more   uintptr // of a byte: how many follow it, in memory and as stored
}

// maxFields bounds what is stored field by field; larger arrays are left to the codec.
const maxFields = 256

// flatten appends the fields of a type, which is within the slices above, and returns its name. It
// reports whether the type has only such fields.
func flatten(t reflect.Type, at uintptr, fields []field, above []reflect.Type) (_ []field, name string, ok bool) {
	switch one := nameOfOne(t); {
	case codec.Marshals(t) || len(fields) >= maxFields || slices.Contains(above, t):
	case one != "":
		return append(fields, field{offset: at, kind: t.Kind()}), one, true
	case t.Kind() == reflect.Slice:
		each, name, ok := flatten(t.Elem(), 0, nil, append(above, t))
		return append(fields, field{offset: at, kind: reflect.Slice, list: &list{t, each}}), "[]" + name, ok && len(each) > 0
	case t.Kind() == reflect.Array && t.Len() <= maxFields:
		for i := range uintptr(t.Len()) {
			if fields, name, ok = flatten(t.Elem(), at+i*t.Elem().Size(), fields, above); !ok {
				return nil, "", false
			}
		}
		return fields, "[" + strconv.Itoa(t.Len()) + "]" + name, true
	case t.Kind() == reflect.Struct:
		var names []string
		for f := range t.Fields() {
			_, tagged := f.Tag.Lookup("msgpack")
			if fields, name, ok = flatten(f.Type, at+f.Offset, fields, above); !ok || tagged {
				return nil, "", false
			}
			names = append(names, f.Name+":"+name)
		}
		return fields, "{" + strings.Join(names, " ") + "}", true
	}
	return nil, "", false
}

// nameOfOne returns the name of a type that is stored as one field, or "". The width of numbers may change.
func nameOfOne(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return "int"
	case reflect.Uint, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return "uint"
	case reflect.Uint8:
		return "byte"
	case reflect.Float32, reflect.Float64, reflect.Bool, reflect.String:
		return t.Kind().String()
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 && !codec.Marshals(t.Elem()) {
			return "bytes"
		}
	}
	return ""
}

var errValue = errors.New("bad value")

func plainKind(t reflect.Type, name string, fields []field) valueKind {
	fields = joinBytes(fields)
	return valueKind{
		name:  name,
		count: len(fields) == 1 && fields[0] == field{kind: reflect.Int64},
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) { return writeFields(dst, fields, p), nil },
		read: func(src []byte, p unsafe.Pointer) error {
			rest, err := readFields(src, fields, t, p)
			if len(rest) > 0 {
				return errValue
			}
			return err
		},
	}
}

// joinBytes makes one field of consecutive bytes, such as those of an array, so that they are copied at once.
func joinBytes(fields []field) (joined []field) {
	for _, f := range fields {
		if n := len(joined); n > 0 && f.kind == reflect.Uint8 {
			if last := &joined[n-1]; last.kind == reflect.Uint8 && last.offset+last.more+1 == f.offset {
				last.more++
				continue
			}
		}
		joined = append(joined, f)
	}
	return joined
}

func writeFields(dst []byte, fields []field, p unsafe.Pointer) []byte {
	for _, f := range fields {
		dst = f.write(dst, unsafe.Add(p, f.offset))
	}
	return dst
}

func readFields(src []byte, fields []field, t reflect.Type, p unsafe.Pointer) (rest []byte, err error) {
	for _, f := range fields {
		if src, err = f.read(src, unsafe.Add(p, f.offset)); err != nil {
			return nil, within(pathAt(t, f.offset), err)
		}
	}
	return src, nil
}

func (f field) write(dst []byte, p unsafe.Pointer) []byte {
	switch f.kind {
	case reflect.Int64:
		return binary.AppendVarint(dst, *(*int64)(p))
	case reflect.Int:
		return binary.AppendVarint(dst, int64(*(*int)(p)))
	case reflect.Int32:
		return binary.AppendVarint(dst, int64(*(*int32)(p)))
	case reflect.Int16:
		return binary.AppendVarint(dst, int64(*(*int16)(p)))
	case reflect.Int8:
		return binary.AppendVarint(dst, int64(*(*int8)(p)))
	case reflect.Uint64:
		return binary.AppendUvarint(dst, *(*uint64)(p))
	case reflect.Uint:
		return binary.AppendUvarint(dst, uint64(*(*uint)(p)))
	case reflect.Uint32:
		return binary.AppendUvarint(dst, uint64(*(*uint32)(p)))
	case reflect.Uint16:
		return binary.AppendUvarint(dst, uint64(*(*uint16)(p)))
	case reflect.Uint8:
		return append(dst, unsafe.Slice((*byte)(p), 1+f.more)...)
	case reflect.Float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(*(*float64)(p)))
	case reflect.Float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(*(*float32)(p)))
	case reflect.Bool:
		if *(*bool)(p) {
			return append(dst, 1)
		}
		return append(dst, 0)
	case reflect.String:
		s := *(*string)(p)
		return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
	default: // a slice; nil and empty differ
		if f.list != nil {
			return f.list.write(dst, p)
		}
		b := *(*[]byte)(p)
		if b == nil {
			return append(dst, 0)
		}
		return append(binary.AppendUvarint(append(dst, 1), uint64(len(b))), b...)
	}
}

// read returns a *tuple.FieldError for an integer that the field is too narrow for.
func (f field) read(src []byte, p unsafe.Pointer) ([]byte, error) {
	switch f.kind {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, width := varint(src)
		if width <= 0 {
			return nil, errValue
		}
		if !setInt(f.kind, p, uint64(n)) {
			return nil, &tuple.FieldError{Want: f.kind.String(), Got: strconv.FormatInt(n, 10)}
		}
		return src[width:], nil
	case reflect.Uint8:
		if uintptr(len(src)) <= f.more {
			return nil, errValue
		}
		return src[copy(unsafe.Slice((*byte)(p), 1+f.more), src):], nil
	case reflect.Uint, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n, width := binary.Uvarint(src)
		if width <= 0 {
			return nil, errValue
		}
		if !setInt(f.kind, p, n) {
			return nil, &tuple.FieldError{Want: f.kind.String(), Got: strconv.FormatUint(n, 10)}
		}
		return src[width:], nil
	case reflect.Float64:
		if len(src) < 8 {
			return nil, errValue
		}
		*(*float64)(p) = math.Float64frombits(binary.LittleEndian.Uint64(src))
		return src[8:], nil
	case reflect.Float32:
		if len(src) < 4 {
			return nil, errValue
		}
		*(*float32)(p) = math.Float32frombits(binary.LittleEndian.Uint32(src))
		return src[4:], nil
	case reflect.Bool:
		if len(src) < 1 || src[0] > 1 {
			return nil, errValue
		}
		*(*bool)(p) = src[0] == 1
		return src[1:], nil
	case reflect.String:
		b, rest, ok := stored.CutText(src)
		if !ok {
			return nil, errValue
		}
		*(*string)(p) = string(b)
		return rest, nil
	default:
		if f.list != nil {
			return f.list.read(src, p)
		}
		if len(src) < 1 || src[0] > 1 {
			return nil, errValue
		}
		if src[0] == 0 {
			return src[1:], nil
		}
		b, rest, ok := stored.CutText(src[1:])
		if !ok {
			return nil, errValue
		}
		*(*[]byte)(p) = append([]byte{}, b...)
		return rest, nil
	}
}

// setInt sets an integer, of which n is the two's complement, and reports whether it fits.
func setInt(kind reflect.Kind, p unsafe.Pointer, n uint64) bool {
	switch kind {
	case reflect.Int64, reflect.Uint64:
		return setAs[uint64](p, n)
	case reflect.Int:
		return setAs[int](p, n)
	case reflect.Int32:
		return setAs[int32](p, n)
	case reflect.Int16:
		return setAs[int16](p, n)
	case reflect.Int8:
		return setAs[int8](p, n)
	case reflect.Uint:
		return setAs[uint](p, n)
	case reflect.Uint32:
		return setAs[uint32](p, n)
	}
	return setAs[uint16](p, n)
}

func setAs[T int | int8 | int16 | int32 | uint | uint16 | uint32 | uint64](p unsafe.Pointer, n uint64) bool {
	*(*T)(p) = T(n)
	return uint64(T(n)) == n
}
