package codec

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A TypeError reports why values of a Go type cannot be carried in tuples, or cannot be keys: every reason at once.
type TypeError struct {
	Type     string    // the Go type
	Use      string    // "a tuple" or "a key"
	Problems []Problem // at least one
}

// A Problem is one reason, and what to do about it.
type Problem struct {
	Path   string // where it is, such as Order.Items[].Price
	Reason string
	Remedy string
}

// Error lists the problems, a line each if there are several.
func (e *TypeError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "codec: %s cannot be %s:", e.Type, e.Use)
	for _, p := range e.Problems {
		separator := " "
		if len(e.Problems) > 1 {
			separator = "\n\t"
		}
		fmt.Fprintf(&b, "%s%s %s: %s", separator, p.Path, p.Reason, p.Remedy)
	}
	return b.String()
}

// maxElement bounds the memory that one byte of a tuple can cause: an empty map stands for a struct of any size.
const maxElement = 64 << 10

// A deriver derives the coders of one type and of what it consists of.
type deriver struct {
	key      bool           // for keys
	exact    bool           // see Exact
	offsets  bool           // see WithOffsets
	sender   sender         // not 0: the coders only read, across the bridge; see bridge.go
	renamed  [][]byte       // then the encoded names of the fields that package msgpack names otherwise
	static   bool           // an empty interface is refused like any other
	parts    []reflect.Type // that were looked into, besides those in coders
	coders   map[reflect.Type]*coder
	above    []reflect.Type // that are being derived
	problems []Problem
}

func (d *deriver) problem(path, remedy, reason string, args ...any) {
	d.problems = append(d.problems, Problem{Path: path, Reason: fmt.Sprintf(reason, args...), Remedy: remedy})
}

// failed ends a derivation, and returns its problems.
func (d *deriver) failed(t reflect.Type) error {
	if len(d.problems) == 0 {
		d.markUsed()
		return nil
	}
	use := "carried in a tuple"
	if d.key {
		use = "a key"
	}
	return &TypeError{Type: t.String(), Use: use, Problems: d.problems}
}

const (
	leaveOut  = "leave the field out with the tag `askback:\"-\"`"
	marshaler = "give the type MarshalBinary and UnmarshalBinary, or a codec by stream.RegisterCodec"
)

// derive returns the coder of a type that is at path. After a problem it returns any coder.
func (d *deriver) derive(t reflect.Type, path string) *coder {
	if c, ok := d.coders[t]; ok {
		return c
	}
	if slices.Contains(d.above, t) {
		d.problem(path, "refer to other values by a key, or "+marshaler, "is of type %v, which contains itself", t)
		return scalar(kindBool)
	}
	d.above = append(d.above, t)
	c := d.make(t, path)
	if d.sender == boltSends {
		c = orEmitted(t, c)
	}
	d.above = d.above[:len(d.above)-1]
	if c.nests >= tuple.MaxDepth {
		d.problem(path, "flatten the type, or "+marshaler, "nests arrays and maps %d deep, and a tuple's may at most %d", c.nests, tuple.MaxDepth-1)
		c.nests = 0
	}
	d.coders[t] = c
	return c
}

func (d *deriver) make(t reflect.Type, path string) *coder {
	if isTime(t) {
		return d.scalar(kindTime)
	}
	if form := formOf(t); form != noForm {
		return d.own(t, form, path)
	}
	if k := scalarKind(t); k != other {
		if d.key && (k == kindFloat64 || k == kindFloat32) {
			return keyFloat(k)
		}
		return scalar(k)
	}
	switch t.Kind() {
	case reflect.Slice:
		if isByte(t.Elem()) {
			return d.scalar(kindBytes)
		}
		return d.slice(t, path)
	case reflect.Array:
		if isByte(t.Elem()) {
			return bytesOf(t.Len())
		}
		elem := d.derive(t.Elem(), path+"[]")
		if d.key {
			return repeated(t.Len(), t.Elem().Size(), elem)
		}
		return arrayOf(t.Len(), t.Elem().Size(), elem)
	case reflect.Map:
		return d.mapping(t, path)
	case reflect.Pointer:
		return d.pointer(t, path)
	case reflect.Struct:
		return d.structure(t, path)
	case reflect.Interface:
		if isDynamic(t) && !d.key && !d.static {
			return dynamicCoder()
		}
		d.problem(path, "use a concrete type, or stream.RegisterCodec", "is of interface type %v, and its reader could not know the type of the value", t)
	case reflect.Complex64, reflect.Complex128:
		d.problem(path, "use two floating-point numbers", "is of type %v, which has no form in a tuple", t)
	default:
		d.problem(path, leaveOut, "is of type %v, which has a meaning in one process only", t)
	}
	return scalar(kindBool)
}

func (d *deriver) slice(t reflect.Type, path string) *coder {
	if d.key {
		d.problem(path, "use an array, a string or []byte", "is of type %v", t)
		return scalar(kindBool)
	}
	elem := d.derive(t.Elem(), path+"[]")
	d.limit(t.Elem(), path+"[]")
	return sliceOf(t, elem)
}

func (d *deriver) mapping(t reflect.Type, path string) *coder {
	if d.key {
		d.problem(path, "use an array or a struct", "is of type %v", t)
		return scalar(kindBool)
	}
	key, elem := d.mapKey(t.Key(), path+"[key]"), d.derive(t.Elem(), path+"[]")
	if key.nilable {
		d.problem(path+"[key]", "use a key that is a value", "is of type %v, and reading would not give the same pointer", t.Key())
	}
	d.limit(t.Key(), path+"[key]")
	d.limit(t.Elem(), path+"[]")
	return mapOf(t, key, elem, d.exact)
}

// mapKey derives the key of a map. It may hold no interface, since == panics at some values of one.
func (d *deriver) mapKey(t reflect.Type, path string) *coder {
	coders, static := d.coders, d.static
	d.coders, d.static = map[reflect.Type]*coder{}, true
	c := d.derive(t, path)
	d.parts = slices.AppendSeq(d.parts, maps.Keys(d.coders))
	d.coders, d.static = coders, static
	return c
}

func (d *deriver) pointer(t reflect.Type, path string) *coder {
	elem := d.derive(t.Elem(), path)
	if d.key && formOf(t.Elem()) == noForm {
		elem = present(elem)
	}
	if elem.nilable {
		d.problem(path, "use "+t.Elem().String(), "is of type %v, and a pointer to nil could not be told from nil", t)
	}
	d.limit(t.Elem(), path)
	return pointerTo(t.Elem(), elem)
}

// limit refuses large types where any number of them may stand.
func (d *deriver) limit(t reflect.Type, path string) {
	if t.Size() > maxElement {
		d.problem(path, "use slices within it instead of arrays", "takes %d bytes of memory each, and at most %d are allowed in a slice, a map or behind a pointer", t.Size(), maxElement)
	}
}

func (d *deriver) structure(t reflect.Type, path string) *coder {
	members, _ := d.members(t, path)
	if d.key {
		return sequenceOf(members)
	}
	if d.sender != 0 {
		return d.bridgedStruct(t, members)
	}
	slices.SortFunc(members, func(a, b member) int { return bytes.Compare(a.head, b.head) })
	return structOf(members, nil)
}

// members returns the fields of a struct by which it is carried, in their order. all is true if these are all it has.
func (d *deriver) members(t reflect.Type, path string) (members []member, all bool) {
	all = d.collect(t, path, 0, &members)
	d.checkNames(members, path, "rename one with a tag, `askback:\"other\"`")
	if len(members) > tuple.MaxFields {
		d.problem(path, "group them in nested structs or slices", "has %d fields, and at most %d are allowed", len(members), tuple.MaxFields)
	}
	return members, all
}

// checkNames notes a problem for each field that has the name of one before it.
func (d *deriver) checkNames(members []member, path, remedy string) {
	seen := make(map[string]bool, len(members))
	for _, m := range members {
		if seen[m.name] {
			d.problem(path, remedy, "has two fields of the name %s", m.name)
		}
		seen[m.name] = true
	}
}

// collect appends the fields of a struct that is at an offset in another.
func (d *deriver) collect(t reflect.Type, path string, offset uintptr, members *[]member) (all bool) {
	all, d.parts = true, append(d.parts, t)
	for i := range t.NumField() {
		f := t.Field(i)
		at := path + "." + f.Name
		tag, tagged := f.Tag.Lookup("askback")
		switch {
		case f.Name == "_":
			continue
		case tag == "-", d.sender == stepSends && !f.IsExported() && !f.Anonymous:
			all = false
			continue
		case f.Anonymous && !tagged && f.Type.Kind() == reflect.Struct && !isTime(f.Type) && formOf(f.Type) == noForm:
			// As if its fields were written here.
			all = d.collect(f.Type, at, offset+f.Offset, members) && all
			continue
		case f.Anonymous && !tagged && f.Type.Kind() == reflect.Pointer && formOf(f.Type) == noForm && formOf(f.Type.Elem()) == noForm:
			d.problem(at, "embed the struct itself, or name the field", "is an embedded pointer, whose fields may not be there")
			continue
		case !f.IsExported() && !f.Anonymous:
			d.problem(at, "export it, "+leaveOut+", or "+marshaler, "is not exported and would be lost")
			continue
		}
		name := f.Name
		if tagged {
			name = tag
		}
		if !msgid.ValidName(name) {
			d.problem(at, "give it a name with a tag, `askback:\"name\"`", "has the name %.80q, and names are 1 to %d of A-Z a-z 0-9 _ -", name, msgid.MaxName)
			continue
		}
		*members = append(*members, member{
			name: name, head: append(wire.AppendStr(nil, len(name)), name...), offset: offset + f.Offset, typ: f.Type, coder: d.derive(f.Type, at),
			emitted: msgpackName(f),
		})
	}
	return all
}

// isTime reports whether a type is time.Time, or is defined as it without having a form of its own.
func isTime(t reflect.Type) bool {
	when := reflect.TypeFor[time.Time]()
	return t == when || t.Kind() == reflect.Struct && t.ConvertibleTo(when) && formOf(t) == noForm
}

// isByte reports whether a slice or an array of a type is bytes.
func isByte(t reflect.Type) bool { return t.Kind() == reflect.Uint8 && formOf(t) == noForm }
