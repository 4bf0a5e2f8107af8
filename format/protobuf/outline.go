package protobuf

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// An outline is a .proto file, a message or an enum. A record names its message by indexes into nested.
type outline struct {
	name   string // such as Order.Item; "" for the file
	full   string // with the package
	nested []*outline
	fields []field // or the values of an enum
	enum   bool
}

type field struct {
	name, typ, label, oneof string
	number                  int64
}

// A schema is the types of a file and of those that it imports, by their full names.
type schema map[string]*outline

// add reads a file, which is text, or a descriptor in base64 as some clients register it.
func (s schema) add(text string) (*outline, error) {
	var d descriptorpb.FileDescriptorProto
	if b, err := base64.StdEncoding.DecodeString(text); err != nil || proto.Unmarshal(b, &d) != nil {
		return s.scan(text)
	}
	file := &outline{full: d.GetPackage()}
	s.describe(file, d.MessageType, d.EnumType)
	return file, nil
}

// define adds a message or an enum to its parent.
func (s schema) define(parent *outline, name string, enum bool) *outline {
	o := &outline{name: within(parent.name, name), full: within(parent.full, name), enum: enum}
	if s[o.full] = o; !enum {
		parent.nested = append(parent.nested, o)
	}
	return o
}

func within(scope, name string) string { return strings.TrimPrefix(scope+"."+name, ".") }

func (s schema) describe(parent *outline, messages []*descriptorpb.DescriptorProto, enums []*descriptorpb.EnumDescriptorProto) {
	for _, e := range enums {
		o := s.define(parent, e.GetName(), true)
		for _, v := range e.Value {
			o.fields = append(o.fields, field{name: v.GetName(), number: int64(v.GetNumber())})
		}
	}
	for _, m := range messages {
		o := s.define(parent, m.GetName(), false)
		for _, f := range m.Field {
			g := field{f.GetName(), f.GetTypeName(), strings.ToLower(strings.TrimPrefix(f.GetLabel().String(), "LABEL_")), "", int64(f.GetNumber())}
			if g.typ == "" {
				g.typ = strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_"))
			}
			if f.OneofIndex != nil {
				g.oneof = fmt.Sprint(f.GetOneofIndex())
			}
			o.fields = append(o.fields, g)
		}
		s.describe(o, m.NestedType, m.EnumType)
	}
}

// tokens matches comments, strings, words and the signs that matter.
var tokens = regexp.MustCompile(`//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|-?[\w.]+|[{};=:<\[\]]`)

// scan reads the text of a file. The registry has checked its grammar, which may differ from that of a compiler such
// as protocompile: it may allow a list as the value of an option, or a later edition.
func (s schema) scan(text string) (*outline, error) {
	type block struct {
		*outline // nil for one that has no fields
		oneof    string
	}
	file := &outline{}
	open := []block{{outline: file}}
	var words []string // of the statement
	brackets := 0      // options are within them
	for _, token := range tokens.FindAllString(text, -1) {
		switch in, n := open[len(open)-1], len(words); {
		case len(open) > maxDepth:
			return nil, fmt.Errorf("it is nested more than %d deep", maxDepth)
		case token == "[":
			brackets++
		case token == "]":
			brackets--
		case token[0] == '/' || brackets > 0:
		case token == "}":
			open, words = open[:max(1, len(open)-1)], nil
		case token == ";":
			if in.outline == file && n == 2 && words[0] == "package" {
				file.full = words[1]
			} else if in.outline != nil {
				s.addField(in.outline, words, in.oneof)
			}
			words = nil
		case token != "{":
			words = append(words, token)
		case in.outline != nil && n >= 2 && (words[n-2] == "message" || words[n-2] == "enum"):
			open, words = append(open, block{outline: s.define(in.outline, words[n-1], words[n-2] == "enum")}), nil
		case n == 2 && words[0] == "oneof":
			open, words = append(open, block{in.outline, words[1]}), nil
		case in.outline != nil && n >= 4 && words[n-4] == "group": // a message and a field in one
			group := s.define(in.outline, words[n-3], false)
			words[n-4], words[n-3] = group.name[strings.LastIndexByte(group.name, '.')+1:], strings.ToLower(words[n-3])
			s.addField(in.outline, words, in.oneof)
			open, words = append(open, block{outline: group}), nil
		default:
			open, words = append(open, block{}), nil
		}
	}
	return file, nil
}

// addField adds a statement if it has the form [label] [type] name = number.
func (s schema) addField(o *outline, words []string, oneof string) {
	n := len(words)
	if n < 3 || words[n-2] != "=" || words[0] == "option" {
		return
	}
	f := field{name: words[n-3], oneof: oneof}
	f.number, _ = strconv.ParseInt(words[n-1], 0, 64)
	switch {
	case n == 7 && words[1] == "<":
		f.label, f.typ = "repeated", "<"+f.name+">"
		s[within(o.full, f.typ)] = &outline{full: o.full, fields: []field{{name: "key", typ: words[2], number: 1}, {name: "value", typ: words[3], number: 2}}}
	case n == 5:
		f.label, f.typ = words[0], words[1]
	case n == 4:
		f.typ = words[0]
	}
	o.fields = append(o.fields, f)
}

// lookUp returns the type that a name means within a message, or nil.
func (s schema) lookUp(in *outline, name string) *outline {
	if full, ok := strings.CutPrefix(name, "."); ok {
		return s[full]
	}
	for scope := in.full; ; scope = scope[:max(0, strings.LastIndexByte(scope, '.'))] {
		if o := s[within(scope, name)]; o != nil || scope == "" {
			return o
		}
	}
}

// field returns the first field for which is holds, or nil.
func (o *outline) field(is func(field) bool) *field {
	if i := slices.IndexFunc(o.fields, is); i >= 0 {
		return &o.fields[i]
	}
	return nil
}

// at returns the message that the indexes at the beginning of a record lead to, and what follows
// them. They are zigzag varints behind their count; none stands for the index 0.
func (o *outline) at(record []byte) (*outline, []byte, error) {
	count, size := binary.Varint(record)
	if size <= 0 || count < 0 {
		return nil, nil, errIndexes
	}
	record = record[size:]
	for range max(count, 1) {
		var index int64
		if count > 0 {
			if index, size = binary.Varint(record); size <= 0 {
				return nil, nil, errIndexes
			}
			record = record[size:]
		}
		if index < 0 || index >= int64(len(o.nested)) {
			return nil, nil, errIndexes
		}
		o = o.nested[index]
	}
	return o, record, nil
}

var errIndexes = errors.New("the message indexes behind the schema id name no message of that schema")

// indexes returns the way to the message of a name, or nil.
func (o *outline) indexes(name string) []int {
	for i, m := range o.nested {
		if rest := m.indexes(name); rest != nil || m.name == name {
			return append([]int{i}, rest...)
		}
	}
	return nil
}
