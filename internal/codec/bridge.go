package codec

import (
	"bytes"
	"cmp"
	"net"
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// Spouts and bolts write structs and the like by package msgpack, which has its own tags and methods. Their bytes must
// stay as they are, since stored keys were grouped by them. So the readers on each side take the bytes of both.

// A sender is who has most likely written a value that crosses the bridge. A bolt may pass on that of a step.
type sender uint8

const (
	stepSends sender = iota + 1
	boltSends
)

// OfRows returns the form for reading what a spout or a bolt has emitted. It must not be used for writing.
func OfRows(t reflect.Type) (*Form, error) {
	return cached(t, deriver{exact: true, sender: boltSends}, derive)
}

// Folded returns what names have in common that differ in case, _ and - alone.
func Folded(name string) string { return strings.ToLower(separators.Replace(name)) }

var separators = strings.NewReplacer("_", "", "-", "")

// msgpackName returns the name of a field in package msgpack.
func msgpackName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("msgpack"), ",")
	return cmp.Or(name, f.Name)
}

// bridgedStruct returns the coder that reads a struct by the names of either side, or else by folded ones. It refuses
// a map that has entries and none for the struct.
func (d *deriver) bridgedStruct(t reflect.Type, members []member) *coder {
	index := map[string]*member{}
	folded := map[string]*member{}
	for i := range members {
		m := &members[i]
		first, second := m.name, m.emitted
		if d.sender == boltSends {
			first, second = second, first
		}
		index[first] = m
		index[second] = cmp.Or(index[second], m)
		folded[Folded(m.name)] = m
		if m.name != m.emitted {
			d.renamed = append(d.renamed, m.head)
		}
	}
	read := func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
		count, rest, err := entries(src)
		if err != nil {
			return nil, err
		}
		first, found := rest, false
		for range count {
			name, value, _ := entryName(rest)
			m := index[string(name)]
			if m == nil {
				m = alike(folded, name, first, count)
			}
			if m == nil {
				rest = after(value)
				continue
			}
			found = true
			if rest, err = m.read(value, m.at(p)); err != nil {
				return nil, within(err, "."+m.name)
			}
		}
		if count > 0 && len(members) > 0 && !found {
			want := "a field of " + t.String() + " (name each as its key, or give it a tag `askback:\"key\"`)"
			return nil, &tuple.FieldError{Want: want, Got: "a map with other keys"}
		}
		return rest, nil
	}
	return &coder{read: read}
}

// alike returns the member whose name folds as that of an entry, unless one of the map's entries has its very name.
func alike(folded map[string]*member, name, entries []byte, count int) *member {
	var room [64]byte
	key := room[:0]
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != '_' && c != '-' {
			key = append(key, c)
		}
	}
	m := folded[string(key)]
	for ; m != nil && count > 0; count-- {
		other, value, _ := entryName(entries)
		if string(other) == m.name || string(other) == m.emitted {
			return nil
		}
		entries = after(value)
	}
	return m
}

// orEmitted returns a coder that reads a type as c does, and also as package msgpack does where the two differ.
func orEmitted(t reflect.Type, c *coder) *coder {
	emitted := &coder{read: unpacker(t)}
	form := formOf(t)
	both := &coder{nilable: c.nilable}
	switch {
	case hasMsgpack(t), embedsOtherwise(t), t == reflect.TypeFor[net.IP](), form == registeredForm && emitsBinary(t):
		both.read = orElse(t, emitted, c)
	case form == registeredForm:
		both.read = either(func(src []byte) bool { return wire.IsBinary(src[0]) }, c, emitted)
	case form != noForm:
		both.read = orElse(t, c, emitted)
	default:
		return c
	}
	return both
}

// emitsBinary reports whether package msgpack may write a type as binary.
func emitsBinary(t reflect.Type) bool {
	t = pointee(t)
	isList := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	return hasWriter(t) || isList && t.Elem().Kind() == reflect.Uint8
}

// embedsOtherwise reports whether a struct embeds another whose fields only one of the two sides counts as its own.
func embedsOtherwise(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || formOf(t) != noForm {
		return false
	}
	for f := range t.Fields() {
		if !f.Anonymous || pointee(f.Type).Kind() != reflect.Struct || isTime(f.Type) || formOf(f.Type) != noForm {
			continue
		}
		tag := f.Tag.Get("askback")
		if tag != "" && tag != "-" || strings.Contains(f.Tag.Get("msgpack"), "noinline") || embedsOtherwise(f.Type) {
			return true
		}
	}
	return false
}

// unpacker returns the function that reads a type by package msgpack. It refuses a field that the type lacks.
func unpacker(t reflect.Type) func([]byte, unsafe.Pointer) ([]byte, *tuple.FieldError) {
	return func(src []byte, p unsafe.Pointer) (rest []byte, err *tuple.FieldError) {
		defer func() {
			if recover() != nil {
				err = wrong(t.String(), src)
			}
		}()
		rest = after(src)
		d := msgpack.NewDecoder(bytes.NewReader(src[:len(src)-len(rest)]))
		d.DisallowUnknownFields(true)
		if d.Decode(reflect.NewAt(t, p).Interface()) != nil {
			return nil, wrong(t.String(), src)
		}
		return rest, nil
	}
}

// orElse returns the function that reads a value as a does, or as b does if that fails. The error is that of a.
func orElse(t reflect.Type, a, b *coder) func([]byte, unsafe.Pointer) ([]byte, *tuple.FieldError) {
	return func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
		rest, err := a.read(src, p)
		if err == nil {
			return rest, nil
		}
		zero(t, p)
		if rest, other := b.read(src, p); other == nil {
			return rest, nil
		}
		return nil, err
	}
}

// A fieldReader reads one field of a tuple for tuple.Tuple.Decode.
type fieldReader struct {
	*coder
	renamed [][]byte // see deriver
}

// FieldReaderOf returns the reader for what ptr points to; nil if typed steps cannot carry that.
func FieldReaderOf(ptr any) loan.TypedReader {
	p := reflect.ValueOf(ptr)
	if p.Kind() != reflect.Pointer || p.IsNil() {
		return nil
	}
	r, _ := cached(p.Type().Elem(), deriver{exact: true, sender: stepSends}, deriveFieldReader)
	return r
}

func deriveFieldReader(t reflect.Type, d deriver) (loan.TypedReader, error) {
	c := d.derive(t, pathOf(t))
	if len(d.problems) > 0 || slices.Contains(Reachable(t), reflect.TypeFor[msgpack.RawMessage]()) {
		return nil, nil
	}
	return &fieldReader{c, d.renamed}, nil
}

// Read implements loan.TypedReader.
func (r *fieldReader) Read(v []byte, ptr any) error {
	to := reflect.ValueOf(ptr).Elem()
	value := reflect.New(to.Type())
	if _, err := r.read(bytes.Clone(v), value.UnsafePointer()); err != nil {
		return err
	}
	to.Set(value.Elem())
	return nil
}

// Renamed implements loan.TypedReader.
func (r *fieldReader) Renamed(v []byte) bool {
	return slices.ContainsFunc(r.renamed, func(head []byte) bool { return bytes.Contains(v, head) })
}
