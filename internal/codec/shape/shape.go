// Package shape describes how the values of state are stored, so that they can be read without their Go type.
//
// The nouns:
//
//   - A Shape is a type as far as its stored values tell: kinds and the names of fields, but no names of types.
//   - A Form is a shape and its encoding. Its text is savepoint.Table.Form, and Form.JSON prints a value by it.
//   - A Fit reads the values of a form into the type that a program has now, or lists why it cannot.
//
// Package codec derives the shapes of Go types.
package shape

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// A Shape is a type as it is stored.
type Shape struct {
	Kind      Kind
	Len       int // of an Array
	Key, Elem *Shape
	Fields    []Field

	// Only the shape of a Go type has these.
	Type reflect.Type
	Read func(msgpack []byte, p unsafe.Pointer) error // of Time, Any and the kinds with a form of their own
}

// A Field is one field of a Struct.
type Field struct {
	Name string
	Tag  string // its tag askback; see Form.Tagged
	Ours bool   // the struct is one that the library puts around values: users do not know the name
	*Shape

	// Only the field of a Go type has these.
	Aliases []string // other names that it may be stored under
	Offset  uintptr
}

// A Kind is the kind of a Shape. Those of numbers are named as in Go, with their widths. The texts are stored: never change one.
type Kind string

// The other kinds.
const (
	Bool    Kind = "bool"
	String  Kind = "string"
	Bytes   Kind = "bytes"
	Time    Kind = "time"
	Struct  Kind = "struct"
	List    Kind = "list"
	Array   Kind = "array"
	Map     Kind = "map"
	Pointer Kind = "pointer"
	Any     Kind = "any"
	Other   Kind = "other" // is not stored

	// Types of these kinds write themselves, and nothing is known of what they write.
	Binary     Kind = "binaryform"
	Text       Kind = "textform"
	Msgpack    Kind = "msgpackform"
	Protobuf   Kind = "protobuf"
	Registered Kind = "registered"
)

// A number is a kind of numbers. Its class is i, u or f.
type number struct {
	class byte
	bits  int
}

var numbers = map[Kind]number{
	"int8": {'i', 8}, "int16": {'i', 16}, "int32": {'i', 32}, "int64": {'i', 64},
	"uint8": {'u', 8}, "uint16": {'u', 16}, "uint32": {'u', 32}, "uint64": {'u', 64},
	"float32": {'f', 32}, "float64": {'f', 64},
}

// opaque reports whether only a Go type can read values of the kind.
func (k Kind) opaque() bool {
	return k == Time || k == Any || k == Binary || k == Text || k == Msgpack || k == Protobuf || k == Registered
}

// Equal reports whether two shapes are the same, but for the order of fields.
func (s *Shape) Equal(other *Shape) bool {
	if s == nil || other == nil {
		return s == other
	}
	if s.Kind != other.Kind || s.Len != other.Len || len(s.Fields) != len(other.Fields) || !s.Key.Equal(other.Key) || !s.Elem.Equal(other.Elem) {
		return false
	}
	return !slices.ContainsFunc(s.Fields, func(f Field) bool {
		return !slices.ContainsFunc(other.Fields, func(g Field) bool { return f.Name == g.Name && f.Equal(g.Shape) })
	})
}

// String returns a text such as {Sum:int64 Seen:map[string]time Path:[]*{X:float64}}. A ~ marks a field that is Ours.
func (s *Shape) String() string {
	switch s.Kind {
	case List:
		return "[]" + s.Elem.String()
	case Array:
		return fmt.Sprintf("[%d]%v", s.Len, s.Elem)
	case Map:
		return fmt.Sprintf("map[%v]%v", s.Key, s.Elem)
	case Pointer:
		return "*" + s.Elem.String()
	case Struct:
		fields := make([]string, len(s.Fields))
		for i, f := range s.Fields {
			name := f.Name
			if strings.ContainsAny(name, `:"~}`) { // a tag may give it any name
				name = strconv.Quote(name)
			}
			if f.Ours {
				name = "~" + name
			}
			fields[i] = name + ":" + f.Shape.String()
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return string(s.Kind)
}

// An Encoding is one of the ways in which package state writes values.
type Encoding string

// The encodings. The texts are stored: never change one.
const (
	Flat  Encoding = "flat"  // field after field, without names
	Codec Encoding = "codec" // msgpack, as codec.Whole writes it
	Own   Encoding = "own"   // what MarshalBinary returns
)

// A Form tells how the values of one type are stored.
type Form struct {
	Encoding Encoding
	Shape    *Shape
}

// String returns the text that Parse reads.
func (f Form) String() string { return string(f.Encoding) + " " + f.Shape.String() }

// Parse reads the text of a form, and reports whether it is one.
func Parse(text string) (Form, bool) {
	encoding, rest, _ := strings.Cut(text, " ")
	p := parser{Scanner: Scanner{rest}}
	f := Form{Encoding(encoding), p.shape(0)}
	return f, !p.bad && p.Rest == "" && (f.Encoding == Flat || f.Encoding == Codec || f.Encoding == Own && f.Shape.Kind == Binary)
}

type parser struct {
	Scanner
	bad bool
}

// maxDepth keeps a text from a file from exhausting the stack.
const maxDepth = 1000

func (p *parser) shape(depth int) *Shape {
	s := new(Shape)
	switch depth++; {
	case p.bad || depth > maxDepth:
		p.bad = true
	case p.Take("*"):
		s.Kind, s.Elem = Pointer, p.shape(depth)
	case p.Take("[]"):
		s.Kind, s.Elem = List, p.shape(depth)
	case p.Take("["):
		n, err := strconv.ParseUint(p.Word("]"), 10, 31)
		p.need(err == nil && p.Take("]"))
		s.Kind, s.Len, s.Elem = Array, int(n), p.shape(depth)
	case p.Take("map["):
		s.Kind, s.Key = Map, p.shape(depth)
		p.need(p.Take("]"))
		s.Elem = p.shape(depth)
	case p.Take("{"):
		for s.Kind = Struct; !p.bad && !p.Take("}"); {
			p.need(len(s.Fields) == 0 || p.Take(" "))
			f := Field{Ours: p.Take("~")}
			if quoted, err := strconv.QuotedPrefix(p.Rest); err == nil && quoted[0] == '"' && p.Take(quoted) {
				f.Name, _ = strconv.Unquote(quoted)
			} else {
				f.Name = p.Word(":")
			}
			p.need(p.Take(":"))
			f.Shape = p.shape(depth)
			s.Fields = append(s.Fields, f)
		}
	default:
		s.Kind = Kind(p.Word(" ]}"))
		p.need(numbers[s.Kind].bits > 0 || s.Kind.opaque() || s.Kind == Bool || s.Kind == String || s.Kind == Bytes || s.Kind == Other)
	}
	return s
}

func (p *parser) need(ok bool) { p.bad = p.bad || !ok }

// A Scanner goes over the text of a shape, or one like it.
type Scanner struct{ Rest string }

// Take goes past a prefix, if the text goes on with it.
func (p *Scanner) Take(prefix string) (ok bool) {
	p.Rest, ok = strings.CutPrefix(p.Rest, prefix)
	return ok
}

// Word goes to the first of some letters, or to the end, and returns what comes before it.
func (p *Scanner) Word(end string) (word string) {
	i := strings.IndexAny(p.Rest, end)
	if i < 0 {
		i = len(p.Rest)
	}
	word, p.Rest = p.Rest[:i], p.Rest[i:]
	return word
}
