package format

import (
	"bytes"
	"context"
	"errors"
)

// Text is the format of records that are strings as they are: in a file, its lines.
func Text() Format[string] {
	return Func(
		func(record []byte) (string, error) { return string(record), nil },
		func(dst []byte, v string) ([]byte, error) { return append(dst, v...), nil })
}

// Bytes is the format of records as they are.
func Bytes() Format[[]byte] {
	return Func(
		func(record []byte) ([]byte, error) { return bytes.Clone(record), nil },
		func(dst, v []byte) ([]byte, error) { return append(dst, v...), nil })
}

// Func returns the format of two functions, of which a source needs only the first, and a sink only
// the second. They have the duties of Decoder and Encoder, and several goroutines call them at once.
func Func[T any](decode func(record []byte) (T, error), encode func(dst []byte, v T) ([]byte, error)) Format[T] {
	return funcs[T]{decode, encode}
}

type funcs[T any] struct {
	decode func([]byte) (T, error)
	encode func([]byte, T) ([]byte, error)
}

func (f funcs[T]) NewDecoder() (Decoder[T], error) {
	if f.decode == nil {
		return nil, errors.New("format.Func has no function that decodes: give it one")
	}
	return f, nil
}

func (f funcs[T]) NewEncoder() (Encoder[T], error) {
	if f.encode == nil {
		return nil, errors.New("format.Func has no function that encodes: give it one")
	}
	return f, nil
}

func (f funcs[T]) Decode(_ context.Context, record []byte, v *T) (err error) {
	*v, err = f.decode(record)
	return err
}

func (f funcs[T]) Append(_ context.Context, dst []byte, v *T) ([]byte, error) {
	return f.encode(dst, *v)
}
