package codec

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/askback/askback/tuple"
)

// ErrFields occurs when a stream has none of the fields of the type that it is to be read as.
var ErrFields = errors.New("codec: no field in common")

// A FormReader reads the tuples of one stream as values of one type. Any goroutine may use it, unless it has Strings.
type FormReader struct {
	steps []step // in the order of the tuple's fields
	width int    // how many fields of the tuple are read or skipped
	typ   reflect.Type
	clear bool // a value is zeroed before it is read

	strings *Strings // may be nil

	// For Scan:
	scans bool // each field of the tuple is read
	bytes bool // see Form.IsBytes
	words int  // see wordsOf
	size  uintptr
}

// Bind returns a reader of tuples with these fields. A field of the type that the stream lacks is read as its zero value, and a
// field that the type lacks is ignored, but they must have one in common. A type that is not a struct reads the field of the
// name ValueField, or the only one of a stream, whatever its name.
func (c *Form) Bind(f *tuple.Fields) (*FormReader, error) {
	r := &FormReader{typ: c.typ, clear: !c.whole}
	at := make([]*step, f.Len())
	for i := range c.steps {
		position := f.Index(c.names[i])
		if position < 0 && c.single && f.Len() == 1 {
			position = 0
		}
		if position < 0 {
			r.clear = true
			continue
		}
		at[position] = &c.steps[i]
		r.width = max(r.width, position+1)
	}
	skip := uint16(0) // there are at most tuple.MaxFields
	for _, s := range at[:r.width] {
		if s == nil {
			skip++
			continue
		}
		r.steps = append(r.steps, *s)
		r.steps[len(r.steps)-1].skip = skip
		skip = 0
	}
	if len(r.steps) == 0 && len(c.steps) > 0 {
		return nil, fmt.Errorf("%w: %v has (%s), and the stream has (%s): name fields of the type with tags, `askback:\"name\"`",
			ErrFields, c.typ, strings.Join(c.names, ", "), f)
	}
	r.scans, r.bytes, r.words, r.size = len(r.steps) == f.Len() && f.Len() < 16, c.bytes, wordsOf(r.steps), c.typ.Size()
	return r, nil
}

// Use has the reader make its strings with s. It is then for the goroutine of s only.
func (r *FormReader) Use(s *Strings) { r.strings = s }

// Decode reads a tuple into the value at v, and sets all of it. Byte slices in it are views of the tuple and valid as long as it is;
// all else may be kept. The error is a *tuple.FieldError that names the field; the value is then unspecified, and t.Err is as it
// was.
//
// Because v is written by derived functions, a variable whose address is passed lives on the heap: reuse one.
func (r *FormReader) Decode(t tuple.Tuple, v unsafe.Pointer) error {
	if r.clear {
		zero(r.typ, v)
	}
	return r.read(t, v)
}

func (r *FormReader) missing(n int) error {
	s := r.steps[len(r.steps)-1]
	return &tuple.FieldError{Field: *s.name, Want: fmt.Sprintf("a tuple of %d fields or more", r.width), Got: fmt.Sprintf("one of %d", n)}
}
