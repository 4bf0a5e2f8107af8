package codec

import (
	"reflect"
	"sync"
	"unsafe"

	"github.com/askback/askback/tuple"
)

// ValueField is the name of the only field of a tuple that carries a value which is not a struct.
const ValueField = "value"

// A Form writes values of one type as tuples, and makes FormReaders of them. It does not change, and any goroutine may use
// it. It takes values by their address, and what it does is compiled once and not for each type.
type Form struct {
	typ    reflect.Type
	steps  []step // in the order of the tuple's fields
	names  []string
	single bool // the type is not a struct of fields
	whole  bool // reading all fields sets all of the value
	bytes  bool // see IsBytes
	words  int  // see wordsOf

	decimals []int // see Decimals
}

// forms holds each form, or its error, that was asked for: a few for each of the program's types.
var forms sync.Map // formKey → func() (F, error)

type formKey struct {
	typ                 reflect.Type
	key, exact, offsets bool
	sender              sender
}

// For returns a type's flat form, in which formats 1 and 2 sent values; see Exact for the present one. It derives it at
// the first call. The error is a *TypeError that lists all problems.
func For(t reflect.Type) (*Form, error) { return cached(t, deriver{}, derive) }

func cached[F any](t reflect.Type, d deriver, derive func(reflect.Type, deriver) (F, error)) (F, error) {
	key := formKey{t, d.key, d.exact, d.offsets, d.sender}
	f, ok := forms.Load(key)
	if !ok {
		d.coders = map[reflect.Type]*coder{}
		f, _ = forms.LoadOrStore(key, sync.OnceValues(func() (F, error) { return derive(t, d) }))
	}
	return f.(func() (F, error))()
}

func derive(t reflect.Type, d deriver) (*Form, error) {
	c := &Form{typ: t, whole: true}
	var fields []member
	if t.Kind() == reflect.Struct && !isTime(t) && formOf(t) == noForm {
		d.above = append(d.above, t)
		fields, c.whole = d.members(t, pathOf(t))
	} else {
		fields, c.single = []member{{name: ValueField, typ: t, coder: d.derive(t, pathOf(t))}}, true
	}
	if err := d.failed(t); err != nil {
		return nil, err
	}
	for i, m := range fields {
		if pointee(m.typ) == decimalType {
			c.decimals = append(c.decimals, i)
		}
		c.names = append(c.names, m.name)
		c.steps = append(c.steps, step{offset: m.offset, kind: m.kind, name: &m.name, coder: m.coder})
		c.whole = c.whole && m.whole
	}
	c.words = wordsOf(c.steps)
	c.bytes = len(c.steps) == 1 && (c.steps[0].kind == kindBytes || c.steps[0].kind == kindExactBytes) && t.Size() == unsafe.Sizeof([]byte(nil))
	return c, nil
}

// pathOf returns what a path of problems begins with.
func pathOf(t reflect.Type) string {
	if t.Name() != "" {
		return t.Name()
	}
	return t.String()
}

// Fields returns the names of the tuple's fields, in their order: those of the type if it is a struct, else ValueField.
func (c *Form) Fields() []string { return append([]string(nil), c.names...) }

// Decimals returns the indices of the fields that hold decimals. It must not be changed.
func (c *Form) Decimals() []int { return c.decimals }

// IsBytes reports whether a value is nothing but one []byte in memory, such as a struct of one such field. Its users may then
// read and write it as one, without the calls that other types take.
func (c *Form) IsBytes() bool { return c.bytes }

// Append appends the value at v to a row that was begun, a value for each of Fields. The row's Emit returns the errors, such
// as those of a method of the type's.
//
// It keeps neither v nor what the value refers to. Because v is read by derived functions, a variable whose address is passed
// lives on the heap: reuse one.
func (c *Form) Append(r *tuple.Row, v unsafe.Pointer) { appendSteps(r, c.steps, v) }

// zero sets the value at p to the zero value of a type.
func zero(t reflect.Type, p unsafe.Pointer) { reflect.NewAt(t, p).Elem().SetZero() }
