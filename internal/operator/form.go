package operator

import (
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/state"
)

// form returns an empty map that has the encoding of the table's values; nil if it has none. Its form is the
// text of a shape.Form, which tells more than the name that a snapshot stores.
func (t *Table) form() (*Map, error) {
	if t.Type == nil {
		return nil, nil
	}
	m, err := OpenMap(state.NewStore(), "form", t.Type)
	if err != nil {
		return nil, err
	}
	name, read, encoding := m.form, m.read, shape.Flat
	switch name {
	case "codec":
		encoding = shape.Codec
	case "binary":
		encoding = shape.Own
	}
	m.form = shape.Form{Encoding: encoding, Shape: codec.Shapes(encoding, t.Type)(t.Type)}.String()
	m.read = func(form string, src []byte, v unsafe.Pointer) error {
		if form == m.form {
			form = name
		}
		return read(form, src, v)
	}
	return m, nil
}
