package codec

import (
	"unsafe"

	"github.com/askback/askback/tuple"
)

// Tuples writes and reads the values of a form as tuples that belong to no stream, such as those
// within a snapshot or a dead letter. It is for one goroutine.
type Tuples struct {
	Fields *tuple.Fields
	Reader *FormReader
	form   *Form
	last   []byte
}

// Tuples returns those of the form's own fields.
func (c *Form) Tuples() (*Tuples, error) {
	fields, err := tuple.NewFields(c.names...)
	if err != nil {
		return nil, err
	}
	t := &Tuples{Fields: fields, form: c}
	t.Reader, err = c.Bind(fields)
	return t, err
}

// Encode returns the tuple of the value at v. It is valid until the next call.
func (t *Tuples) Encode(v unsafe.Pointer) (_ []byte, err error) {
	t.last, err = t.form.Write(t.last[:0], v)
	return t.last, err
}

// Decode reads a tuple into the value at v. Byte slices in it are views of b.
func (t *Tuples) Decode(b []byte, v unsafe.Pointer) error {
	parsed, err := tuple.Parse(t.Fields, b)
	if err != nil {
		return err
	}
	return t.Reader.Decode(parsed, v)
}
