package operator

import (
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// A valueForm writes and reads the values of a table as keyed state stores them.
type valueForm struct {
	form  string // the text of a shape.Form, which tells more than the name that a snapshot stores
	empty *keyed.Map
	tags  []string
}

// form returns that of the table's values; nil if it has none.
func (t *Table) form() (*valueForm, error) {
	if t.Type == nil {
		return nil, nil
	}
	m, err := OpenMap(state.NewStore().Within("step"), "form", t.Type)
	if err != nil {
		return nil, err
	}
	encoding := shape.Flat
	switch m.Rows().ValueKind() {
	case "codec":
		encoding = shape.Codec
	case "binary":
		encoding = shape.Own
	}
	form := shape.Form{Encoding: encoding, Shape: codec.Shapes(encoding, t.Type)(t.Type)}
	return &valueForm{form.String(), m.Rows(), form.Tags()}, nil
}
