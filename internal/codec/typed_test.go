package codec

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/tuple"
)

// A Codec is the Form of a type T that is known when a test is compiled.
type Codec[T any] struct{ form Form }

// Of returns the Codec of type T. It fails as For does.
func Of[T any]() (*Codec[T], error) {
	f, err := For(reflect.TypeFor[T]())
	return (*Codec[T])(unsafe.Pointer(f)), err
}

// Fields is that of the Form.
func (c *Codec[T]) Fields() []string { return c.form.Fields() }

// Append is that of the Form.
func (c *Codec[T]) Append(r *tuple.Row, v *T) { c.form.Append(r, unsafe.Pointer(v)) }

// Bind is that of the Form.
func (c *Codec[T]) Bind(f *tuple.Fields) (*Reader[T], error) {
	r, err := c.form.Bind(f)
	return (*Reader[T])(unsafe.Pointer(r)), err
}

// A Reader is the FormReader of a type T.
type Reader[T any] struct{ reader FormReader }

// Decode is that of the FormReader.
func (r *Reader[T]) Decode(t tuple.Tuple, v *T) error { return r.reader.Decode(t, unsafe.Pointer(v)) }

// A Key is the KeyForm of a type K.
type Key[K any] struct{ form KeyForm }

// KeyOf is KeyFor a type K.
func KeyOf[K any]() (*Key[K], error) {
	f, err := KeyFor(reflect.TypeFor[K]())
	return (*Key[K])(unsafe.Pointer(f)), err
}

// Append is that of the KeyForm.
func (k *Key[K]) Append(dst []byte, v *K) []byte { return k.form.Append(dst, unsafe.Pointer(v)) }

// Decode is that of the KeyForm.
func (k *Key[K]) Decode(b []byte, v *K) error { return k.form.Decode(b, unsafe.Pointer(v)) }
