package codec

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"google.golang.org/protobuf/proto"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// own returns the coder of a type that has a form of its own.
func (d *deriver) own(t reflect.Type, f form, path string) *coder {
	switch f {
	case registeredForm:
		return registeredFor(t).coder(t)
	case messageForm:
		return messageOf(t)
	case wrappedForm:
		return d.wrapper(t, path)
	}
	c := callsOf(t, f)
	if d.exact || d.key {
		c.read = c.readOrZero(t)
	}
	return d.standard(t, c.coder())
}

// wrapper returns the coder of a struct whose only field is embedded. It is that of the field, except in the flat forms.
func (d *deriver) wrapper(t reflect.Type, path string) *coder {
	field := t.Field(0)
	flat := callsOf(t, methodsOf(t)).coder()
	if !d.exact && !d.key && field.Type.Kind() != reflect.Pointer { // a method cannot read through a nil pointer
		return flat
	}
	inner := d.derive(field.Type, path+"."+field.Name)
	if !isTime(field.Type) && (field.Type.Kind() == reflect.Pointer || formOf(field.Type) != noForm) {
		return inner
	}
	c := &coder{nests: inner.nests, nilable: inner.nilable, write: inner.write, read: inner.read}
	if !d.key {
		c.read = either(isText, flat, inner)
	}
	return c
}

// either returns the function that reads a value as a does if it is of that kind, and else as b does.
func either(is func(src []byte) bool, a, b *coder) func([]byte, unsafe.Pointer) ([]byte, *tuple.FieldError) {
	return func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
		if len(src) > 0 && is(src) {
			return a.read(src, p)
		}
		return b.read(src, p)
	}
}

func isText(src []byte) bool {
	_, is := wire.Content(src)
	return is
}

// A calls is a pair of functions of the user's or of a library, which write and read the value at an address.
type calls struct {
	writer string // names write in errors
	want   string // names the bytes in errors
	text   bool   // the bytes are a string, and not binary
	keeps  bool   // read may keep the bytes, so it is given a copy
	write  func(p unsafe.Pointer) ([]byte, error)
	read   func(b []byte, p unsafe.Pointer) error
}

// callsOf returns the methods of a type's binary form or text form.
func callsOf(t reflect.Type, f form) calls {
	at := func(p unsafe.Pointer) any { return reflect.NewAt(t, p).Interface() }
	if f == textForm {
		return calls{
			writer: "MarshalText of " + t.String(), want: "text form of " + t.String(), text: true, keeps: mayKeep(t),
			write: func(p unsafe.Pointer) ([]byte, error) { return at(p).(encoding.TextMarshaler).MarshalText() },
			read:  func(b []byte, p unsafe.Pointer) error { return at(p).(encoding.TextUnmarshaler).UnmarshalText(b) },
		}
	}
	return calls{
		writer: "MarshalBinary of " + t.String(), want: "binary form of " + t.String(), keeps: mayKeep(t),
		write: func(p unsafe.Pointer) ([]byte, error) { return at(p).(encoding.BinaryMarshaler).MarshalBinary() },
		read:  func(b []byte, p unsafe.Pointer) error { return at(p).(encoding.BinaryUnmarshaler).UnmarshalBinary(b) },
	}
}

// readOrZero returns read for a type that may write its zero value as no bytes and yet reject these, as uuid.NullUUID does.
func (c calls) readOrZero(t reflect.Type) func([]byte, unsafe.Pointer) error {
	return func(b []byte, p unsafe.Pointer) error {
		err := c.read(b, p)
		if err != nil && len(b) == 0 {
			zero(t, p)
			if again, e := c.write(p); e == nil && len(again) == 0 {
				return nil
			}
		}
		return err
	}
}

// BinaryReader returns the function that reads a value of a type by its UnmarshalBinary.
func BinaryReader(t reflect.Type) func([]byte, unsafe.Pointer) error {
	return callsOf(t, binaryForm).readOrZero(t)
}

// messageOf returns the coder of a protobuf message. One that lacks required fields travels too, as it does by a call.
func messageOf(t reflect.Type) *coder {
	at := func(p unsafe.Pointer) proto.Message { return reflect.NewAt(t, p).Interface().(proto.Message) }
	return calls{
		writer: "proto.Marshal of " + t.String(), want: "protobuf form of " + t.String(),
		write: func(p unsafe.Pointer) ([]byte, error) {
			return proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(at(p))
		},
		read: func(b []byte, p unsafe.Pointer) error {
			return proto.UnmarshalOptions{AllowPartial: true}.Unmarshal(b, at(p))
		},
	}.coder()
}

// mayKeep reports whether a value of a type can refer to the bytes that it was read from.
func mayKeep(t reflect.Type) bool {
	return slices.ContainsFunc(Reachable(t), func(part reflect.Type) bool {
		k := part.Kind()
		return k == reflect.Interface || k == reflect.UnsafePointer || k == reflect.Func ||
			(k == reflect.Slice || k == reflect.Pointer) && part.Elem().Kind() == reflect.Uint8
	})
}

func (c calls) coder() *coder { return &coder{write: c.marshal, read: c.unmarshal} }

// marshal appends what write returns. Its panic is an error.
func (c calls) marshal(dst []byte, p unsafe.Pointer) (out []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
		if err != nil {
			out, err = dst, fmt.Errorf("%s: %w", c.writer, err)
		}
	}()
	b, err := c.write(p)
	if c.text {
		return append(wire.AppendStr(dst, len(b)), b...), err
	}
	return append(wire.AppendBin(dst, len(b)), b...), err
}

// unmarshal hands the string or binary value that src begins with to read. Its panic is an error.
func (c calls) unmarshal(src []byte, p unsafe.Pointer) (rest []byte, err *tuple.FieldError) {
	b, rest, err := text(src, c.want)
	if err != nil {
		return nil, err
	}
	defer func() {
		if r := recover(); r != nil {
			err = &tuple.FieldError{Want: c.want, Got: fmt.Sprintf("%s at which it panics: %v", wire.Kind(src), r)}
		}
	}()
	if b = view(b); c.keeps {
		b = bytes.Clone(b)
	}
	if e := c.read(b, p); e != nil {
		return nil, &tuple.FieldError{Want: c.want, Got: fmt.Sprintf("%s that it rejects: %v", wire.Kind(src), e)}
	}
	return rest, nil
}
