package codec

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// A Whole writes values of one type as one msgpack value each, for state. Numbers, texts, times and types with a form of
// their own are written by the coders of tuples, so it takes all types that For takes. It differs from a tuple in this:
//
//   - A stored field that the type lacks is an error.
//   - It has no limits of depth, width and size, and takes embedded pointers, pointers to nil and fields that hide others.
//   - Fields have their Go names, and those with the tag `askback:"-"` are kept where they can be, unless they hold an any.
//   - It heeds the tags and the methods of package msgpack, by which release 0.1 stored values.
//
// It does not change, and any goroutine may use it.
type Whole struct {
	coder *coder
	views bool // reading may keep a part of the bytes
	forms bool

	loss error // see Loss
}

// Sent, as the first field of a struct, has the struct kept with all that a tuple would bring of it: the tags and the
// methods of package msgpack mean nothing in it. Steps that only delay values keep them so.
type Sent struct{}

// IsSent reports whether a type begins with Sent.
func IsSent(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.NumField() > 0 && t.Field(0).Type == reflect.TypeFor[Sent]()
}

// WholeFor returns the form in which values of a type are kept. The error is a *TypeError that lists all problems.
func WholeFor(t reflect.Type) (*Whole, error) { return (&keeper{msgpack: !IsSent(t)}).whole(t) }

// HasForms reports whether the type, or a part of it, is written by methods or by a registered codec.
func (w *Whole) HasForms() bool { return w.forms }

// Loss returns why a restore would not bring a value back whole, with the remedy; nil if it would. Such a type still
// has a Whole, since earlier releases stored it.
func (w *Whole) Loss() error { return w.loss }

// Append appends the value at p.
func (w *Whole) Append(dst []byte, p unsafe.Pointer) ([]byte, error) { return w.coder.write(dst, p) }

// Decode reads the value that is the whole of b into the zero value at p, and shares nothing with b. The error is a
// *tuple.FieldError if b is a value, but not one of the type.
func (w *Whole) Decode(b []byte, p unsafe.Pointer) error {
	end, err := wire.Skip(b, 0, w.coder.nests+tuple.MaxDepth)
	switch {
	case err != nil:
		return err
	case end != len(b):
		return wire.ErrMalformed
	case w.views:
		b = bytes.Clone(b)
	}
	if _, err := w.coder.read(b, p); err != nil {
		return err
	}
	return nil
}

// A keeper derives the coders of a Whole.
type keeper struct {
	deriver
	msgpack      bool // its tags and methods count
	identity     bool // see Identity
	views, forms bool // see Whole

	loss error // see Whole
}

func (k *keeper) whole(t reflect.Type) (*Whole, error) {
	c := k.keep(t, pathOf(t))
	if len(k.problems) > 0 {
		return nil, &TypeError{Type: t.String(), Use: "kept in state", Problems: k.problems}
	}
	k.markUsed()
	return &Whole{coder: c, views: k.views || k.forms, forms: k.forms, loss: k.loss}, nil
}

// keep returns the coder of a type that is at path. After a problem it returns any coder.
func (k *keeper) keep(t reflect.Type, path string) *coder {
	k.parts = append(k.parts, t)
	if c := k.form(t, path); c != nil {
		k.forms = true
		return c
	}
	if slices.Contains(k.above, t) {
		k.problem(path, "refer to other values by a key, or "+marshaler, "is of type %v, which contains itself", t)
		return scalar(kindBool)
	}
	k.above = append(k.above, t)
	defer func() { k.above = k.above[:len(k.above)-1] }()
	switch kind := t.Kind(); {
	case isTime(t):
	case kind == reflect.Struct:
		return k.structure(t, path)
	case kind == reflect.Slice && !isByte(t.Elem()):
		return sliceOf(t, k.keep(t.Elem(), path+"[]"))
	case kind == reflect.Slice:
		k.views = true
	case kind == reflect.Array && !isByte(t.Elem()):
		return arrayOf(t.Len(), t.Elem().Size(), k.keep(t.Elem(), path+"[]"))
	case kind == reflect.Map:
		if holdsAddress(t.Key()) {
			if k.msgpack && !k.static { // else the field is left out, or the value does not wait
				k.loss = fmt.Errorf("%s has pointers in its keys of type %v, and a restore would not give the same "+
					"pointers: use values as keys", path, t.Key())
				return keptMap(t, byAddress(t, k.keep(t.Key(), path+"[key]")), k.keep(t.Elem(), path+"[]"))
			}
			k.problem(path+"[key]", "use a key that is a value", "is of type %v, and a restore would not give the same pointer", t.Key())
		}
		static := k.static
		k.static = true // see mapKey
		key := k.keep(t.Key(), path+"[key]")
		k.static = static
		return keptMap(t, key, k.keep(t.Elem(), path+"[]"))
	case kind == reflect.Pointer:
		elem := k.keep(t.Elem(), path)
		if elem.nilable { // so that a pointer to nil is not nil
			elem = arrayOf(1, t.Elem().Size(), elem)
		}
		return pointerTo(t.Elem(), elem)
	}
	return k.leaf(t, path)
}

// keptMap returns the coder of a map. State needs no order, and sorting takes longer than writing. So a map is sorted
// only to find keys that would be read as one, which numbers and texts never are.
func keptMap(t reflect.Type, key, elem *coder) *coder {
	c := mapOf(t, key, elem, true)
	if scalarKind(t.Key()) == other || key.kind == other {
		return c
	}
	c.write = func(dst []byte, p unsafe.Pointer) (_ []byte, err error) {
		m := reflect.NewAt(t, p).Elem()
		if m.IsNil() {
			return append(dst, wire.Nil), nil
		}
		k, v := reflect.New(t.Key()), reflect.New(t.Elem())
		dst = wire.AppendMap(dst, m.Len())
		for i := m.MapRange(); i.Next() && err == nil; {
			k.Elem().SetIterKey(i)
			v.Elem().SetIterValue(i)
			dst, _ = key.write(dst, k.UnsafePointer())
			dst, err = elem.write(dst, v.UnsafePointer())
		}
		return dst, err
	}
	return c
}

// leaf returns the coder that a type has in a tuple.
func (k *keeper) leaf(t reflect.Type, path string) *coder {
	d := deriver{exact: !k.identity, key: k.identity, static: k.static, coders: map[reflect.Type]*coder{}}
	c := d.derive(t, path)
	k.problems = append(k.problems, d.problems...)
	return c
}

// holdsAddress reports whether values of a comparable type are told apart by a pointer. One to a type with a form of its
// own, such as *big.Int, does not count: Distinct tells those apart by the form.
func holdsAddress(t reflect.Type) bool {
	switch kind := t.Kind(); {
	case isTime(t) || hasForm(t):
	case kind == reflect.Pointer:
		return !isTime(t.Elem()) && !hasForm(t.Elem())
	case kind == reflect.Array || kind == reflect.Struct:
		return slices.ContainsFunc(partsOfType(t), holdsAddress)
	}
	return false
}
