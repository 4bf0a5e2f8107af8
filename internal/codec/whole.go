package codec

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/wire"
	"github.com/askback/askback/tuple"
)

// A Whole writes values of one type as one msgpack value each, for state. It takes the types that For takes, and
// a value that it reads is the one that a tuple would have brought. It does not change, and any goroutine may use it.
type Whole struct {
	coder  *coder
	detach func(unsafe.Pointer)
}

// WholeFor returns the form in which values of a type are kept. The error is a *TypeError that lists all problems.
func WholeFor(t reflect.Type) (*Whole, error) {
	d := deriver{exact: true, coders: map[reflect.Type]*coder{}}
	w := &Whole{coder: d.derive(t, pathOf(t)), detach: Detacher(t)}
	if err := d.failed(t); err != nil {
		return nil, err
	}
	return w, nil
}

// Append appends the value at p.
func (w *Whole) Append(dst []byte, p unsafe.Pointer) ([]byte, error) { return w.coder.write(dst, p) }

// Decode reads the value that is the whole of b into the zero value at p, and shares nothing with b.
func (w *Whole) Decode(b []byte, p unsafe.Pointer) error {
	if end, err := wire.Skip(b, 0, tuple.MaxDepth); err != nil || end != len(b) {
		return &tuple.FieldError{Want: "one value", Got: "other bytes"}
	}
	if _, err := w.coder.read(b, p); err != nil {
		return err
	}
	if w.detach != nil {
		w.detach(p)
	}
	return nil
}
