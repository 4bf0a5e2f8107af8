package codec

import (
	"errors"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// A Registered is the codec that a program gives a type. Its functions take the address of a value.
type Registered struct {
	Encode func(p unsafe.Pointer) ([]byte, error)
	Decode func(b []byte, p unsafe.Pointer) error
	Of     [2]unsafe.Pointer // the program's two functions, by which the same codec is recognized
}

var (
	registry sync.Map // reflect.Type → *Registered
	used     sync.Map // the types that are part of a form
)

// Register gives a type a codec, in place of any other form. It fails if some values of the type could be written
// with it and others without.
func Register(t reflect.Type, r Registered) error {
	if t.PkgPath() == "" && scalarKind(t) != other || t == reflect.TypeFor[[]byte]() || t == reflect.TypeFor[time.Time]() {
		return errors.New("the runtime itself writes this type: define a type of your own, and register that")
	}
	if _, late := used.Load(t); late && registeredFor(t) == nil {
		return errors.New("a topology already uses the type without it: register it before any is declared, such as in init")
	}
	if before, _ := registry.LoadOrStore(t, &r); before.(*Registered).Of != r.Of {
		return errors.New("the type has another codec already: register it once, such as in init")
	}
	forms.Clear() // it holds refusals, too
	return nil
}

// IsRegistered reports whether the program has given a type a codec.
func IsRegistered(t reflect.Type) bool { return registeredFor(t) != nil }

func registeredFor(t reflect.Type) *Registered {
	r, _ := registry.Load(t)
	known, _ := r.(*Registered)
	return known
}

// markUsed notes the types of a derivation that has succeeded.
func (d *deriver) markUsed() {
	for t := range d.coders {
		used.Store(t, true)
	}
	for _, t := range d.parts {
		used.Store(t, true)
	}
}

// coder returns the coder of the type. A nil pointer or interface is nil, and the functions never see it.
func (r *Registered) coder(t reflect.Type) *coder {
	c := calls{
		writer: "the registered codec of " + t.String(), want: "registered form of " + t.String(),
		keeps: true, write: r.Encode, read: r.Decode,
	}.coder()
	if t.Kind() != reflect.Pointer && t.Kind() != reflect.Interface {
		return c
	}
	return &coder{
		nilable: true,
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			if reflect.NewAt(t, p).Elem().IsNil() {
				return append(dst, wire.Nil), nil
			}
			return c.write(dst, p)
		},
		read: func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
			if len(src) > 0 && src[0] == wire.Nil {
				return src[1:], nil
			}
			return c.read(src, p)
		},
	}
}
