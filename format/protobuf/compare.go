package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/askback/askback/bolt"
)

// A comparison checks a registered message against a generated one. The wire has only numbers, so the library would take
// a field for any other of its number, cut a number that is too wide, and put a field of another type aside as unknown.
type comparison struct {
	schema
	writing bool
	seen    map[[2]any]bool
	file    *outline
	lacks   bool // the schema lacks a field of the message, or has it under another name
	limits  limits
	renamed bool   // a field has another name in the schema
	prefix  []byte // what the records of a sink begin with
}

// varints has the types that can be read as each other, as long as the number fits.
var varints = map[string]struct {
	most     uint64
	negative bool
	zigzag   bool
}{
	"bool": {most: 1}, "uint32": {most: math.MaxUint32}, "uint64": {most: math.MaxUint64},
	"enum": {math.MaxInt32, true, false}, "int32": {math.MaxInt32, true, false}, "int64": {math.MaxInt64, true, false},
	"sint32": {math.MaxUint32, false, true}, "sint64": {math.MaxUint64, false, true},
}

var scalars = strings.Fields("bool string bytes float double int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64")

func (c *comparison) message(o *outline, d protoreflect.MessageDescriptor) error {
	if c.seen[[2]any{o, d}] {
		return nil
	}
	c.seen[[2]any{o, d}] = true
	oneofs := map[protoreflect.OneofDescriptor]*field{}
	for i := range d.Fields().Len() {
		own := d.Fields().Get(i)
		f := o.field(func(f field) bool { return f.number == int64(own.Number()) })
		err := c.field(o, f, own)
		if oneof := own.ContainingOneof(); err == nil && f != nil && oneof != nil && !c.writing {
			if other := oneofs[oneof]; other != nil && (f.oneof == "" || f.oneof != other.oneof) {
				err = fmt.Errorf("the schema allows it together with %s, and the message holds only one of them", other.name)
			}
			oneofs[oneof] = f
		}
		if err != nil {
			return fmt.Errorf("field %s: %w", own.Name(), err)
		}
	}
	for _, f := range o.fields {
		if c.writing && f.label == "required" && d.Fields().ByNumber(protoreflect.FieldNumber(f.number)) == nil {
			return fmt.Errorf("field %s: the schema requires it, and the message lacks it", f.name)
		}
	}
	return nil
}

// field compares a field of the generated message with f, which has its number or is nil.
func (c *comparison) field(o *outline, f *field, own protoreflect.FieldDescriptor) error {
	namesake := o.field(func(f field) bool { return f.name == string(own.Name()) })
	switch c.lacks = c.lacks || namesake == nil; {
	case namesake != nil && namesake != f:
		return fmt.Errorf("it has the number %d in the schema, and %d in the message", namesake.number, own.Number())
	case f == nil && own.Cardinality() == protoreflect.Required:
		return fmt.Errorf("it is required, and the schema has no field %d", own.Number())
	case f == nil:
		if c.writing {
			c.limits[own] = limit{}
		}
		return nil
	case namesake == nil:
		c.renamed = true
	}
	mine, theirs := own.Kind().String(), f.typ
	if own.Message() != nil {
		mine = "message"
	}
	var named *outline
	if !slices.Contains(scalars, f.typ) {
		named, theirs = c.lookUp(o, f.typ), "message"
		// One that no reference brings is well known, such as google.protobuf.Timestamp.
		if named != nil && named.enum || named == nil && own.Enum() != nil && strings.HasSuffix("."+f.typ, "."+string(own.Enum().Name())) {
			theirs = "enum"
		}
	}
	from, to := theirs, mine
	many, room := f.label == "repeated", own.Cardinality() == protoreflect.Repeated
	if c.writing {
		from, to, many, room = to, from, room, many
	}
	written, read := varints[from], varints[to]
	numbers := written.most > 0 && read.most > 0 && written.zigzag == read.zigzag
	if numbers && (written.most > read.most || written.negative && !read.negative) {
		c.limits[own] = limit{to, written.negative}
	}
	switch {
	case from != to && !numbers && !(to == "bytes" && (from == "string" || from == "message") || from == "bytes" && to == "string"):
		return fmt.Errorf("it is %s in the schema, and %s in the message", f.typ, mine)
	case many && !room:
		return fmt.Errorf("it is written as repeated, and would be read as one %s", to)
	case from != to || slices.Contains(scalars, mine):
	case named == nil && mine == "message" && !strings.HasSuffix("."+f.typ, "."+string(own.Message().Name())):
		return fmt.Errorf("it is %s in the schema, and %s in the message", f.typ, own.Message().FullName())
	case named != nil && mine == "message":
		return c.message(named, own.Message())
	case named != nil:
		return sameNumbers(named, own.Enum())
	}
	return nil
}

func sameNumbers(o *outline, d protoreflect.EnumDescriptor) (err error) {
	for _, v := range o.fields {
		if own := d.Values().ByName(protoreflect.Name(v.name)); own != nil && int64(own.Number()) != v.number {
			err = cmp.Or(err, fmt.Errorf("%s is %d in the schema, and %d in the message", v.name, v.number, own.Number()))
		}
	}
	return err
}

// limits has the fields of which only some values may pass.
type limits map[protoreflect.FieldDescriptor]limit

type limit struct {
	typ      string // that must hold the number; "" if the field must not be set at all
	negative bool   // the writer's type has such numbers
}

func (l limit) holds(v uint64) bool {
	to := varints[l.typ]
	if l.negative && int64(v) < 0 {
		return to.negative && v >= ^to.most
	}
	return v <= to.most
}

// check looks for a value beyond its limit in a valid message, at any depth.
func (all limits) check(d protoreflect.MessageDescriptor, b []byte) (err error) {
	for len(all) > 0 && len(b) > 0 && err == nil {
		number, wire, tag := protowire.ConsumeTag(b)
		size := protowire.ConsumeFieldValue(number, wire, b[max(tag, 0):])
		if tag < 0 || size < 0 { // unknown fields that a program has set
			return nil
		}
		value, f := b[tag:tag+size], d.Fields().ByNumber(number)
		switch b = b[tag+size:]; wire {
		case protowire.BytesType:
			value, _ = protowire.ConsumeBytes(value)
		case protowire.StartGroupType:
			value, _ = protowire.ConsumeGroup(number, value)
		}
		switch l, limited := all[f]; {
		case limited && l.typ == "":
			return bolt.Permanent(fmt.Errorf("field %s is set, and the subject's schema lacks it: register the sink's schema", f.FullName()))
		case limited:
			for v, n := protowire.ConsumeVarint(value); n > 0; v, n = protowire.ConsumeVarint(value) { // several, if they are packed
				if value = value[n:]; !l.holds(v) {
					return fmt.Errorf("field %s has a number that its reader's %s cannot hold: give the schema and the message one type", f.FullName(), l.typ)
				}
			}
		case f != nil && f.Message() != nil && (wire == protowire.StartGroupType) == (f.Kind() == protoreflect.GroupKind) &&
			(wire == protowire.BytesType || wire == protowire.StartGroupType):
			err = all.check(f.Message(), value)
		}
	}
	return err
}
