package format

import (
	"bytes"
	"encoding"
	"encoding/binary"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// A plainReader reads plain records. Its methods take the index at which a value
// begins, and return where it ends; 0 if it is not plain. A value without a shape is only checked.
type plainReader struct {
	plainRoot
	ofStruct bool // records are structs, or pointers to one
	strict   bool
	lenient  bool // it takes aliases, and times with a space
	maxDepth int
	strings  codec.Strings

	text      []byte
	depth     int
	matched   bool   // a field, or the record is no struct
	unescaped []byte // the last string that had escapes
	unknown   []int  // where the names begin that no field has, of all objects that are open
}

// read reports whether it has read a record. If not, the value is zero again.
func (d *plainReader) read(text []byte, into reflect.Value) bool {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' || !d.tries() {
		return false
	}
	d.text, d.depth, d.matched, d.unknown = text, 0, !d.ofStruct, d.unknown[:0]
	into.Elem().SetZero() // a caller that has not would get slices beyond their memory
	end := d.value(0, d.shape, into.UnsafePointer())
	if d.text = nil; d.took(end > 0 && d.matched && jsonSpace(text, end) == len(text)) {
		return true
	}
	into.Elem().SetZero()
	return false
}

// next returns the first byte from i on that is no white space, and its index; 0 at the end.
func (d *plainReader) next(i int) (c byte, at int) {
	for ; i < len(d.text); i++ {
		if c = d.text[i]; c > ' ' || !jsonIsSpace(c) {
			return c, i
		}
	}
	return 0, i
}

func (d *plainReader) has(i int, word string) bool {
	return len(d.text)-i >= len(word) && string(d.text[i:i+len(word)]) == word
}

func (d *plainReader) value(i int, s *plainShape, p unsafe.Pointer) int {
	c, i := d.next(i)
	switch {
	case c == '"' && s != nil && s.kind == reflect.String:
		return d.string(i, (*string)(p))
	case c == 'n' && s != nil && s.notNull:
		return 0
	case s != nil && s.kind == plainMethod: // it gets null too
		return d.byMethod(i, s, p)
	case c == 'n' && d.has(i, "null"):
		return i + 4
	case s != nil && s.kind == reflect.Pointer:
		to := reflect.New(s.elem.typ).UnsafePointer()
		*(*unsafe.Pointer)(p) = to
		return d.value(i, s.elem, to)
	case s != nil && s.kind == reflect.Interface:
		*(*any)(p), i = d.any(i)
		return i
	case c == '"' && s != nil && s.kind == plainTime:
		text, end := d.quoted(i)
		if end > 0 && !s.readTime(text, (*time.Time)(p)) && !d.spacedTime(text, p) {
			return 0
		}
		return end
	case c == '"':
		return d.byTextMethod(i, s, p)
	case c == '{' && (s == nil || s.kind == reflect.Struct || s.kind == reflect.Map),
		c == '[' && (s == nil || s.kind == reflect.Slice):
		d.depth++
		switch {
		case d.depth > d.maxDepth:
			return 0
		case c == '[':
			i = d.array(i+1, s, (*plainSlice)(p))
		case s != nil && s.kind == reflect.Map:
			i = d.entries(i+1, s, p)
		default:
			i = d.object(i+1, s, p)
		}
		d.depth--
		return i
	case c <= '9':
		return d.number(i, s, p)
	case s != nil && s.kind != reflect.Bool:
	case d.has(i, "false"):
		return i + 5
	case d.has(i, "true"):
		if s != nil {
			*(*bool)(p) = true
		}
		return i + 4
	}
	return 0
}

// begins reports whether a text has the field's head at i.
func (f *plainField) begins(text []byte, i int) bool {
	if text = text[i:]; len(text) >= 8 && len(f.head) <= 8 {
		return binary.LittleEndian.Uint64(text)<<(f.spare&63) == f.word
	}
	return len(text) >= len(f.head) && string(text[:len(f.head)]) == f.head
}

func (d *plainReader) object(i int, s *plainShape, p unsafe.Pointer) int {
	var fields []plainField
	if s != nil {
		fields = s.fields
	}
	text := d.text
	c, i := d.next(i)
	if c == '}' {
		return i + 1
	}
	var seen uint64 // a set of fields
	outer := len(d.unknown)
	for k := 0; c == '"'; k++ {
		if k < len(fields) && fields[k].begins(text, i) { // they mostly come in their order
			i += len(fields[k].head)
		} else {
			begin := i
			name, end := d.quoted(i)
			if c, i = d.next(end); end == 0 || c != ':' {
				return 0
			}
			i, k = i+1, plainIndex(fields, unsafe.String(unsafe.SliceData(name), len(name)))
			if k < 0 && s != nil && s.aliases != nil && d.lenient && len(name) > 0 {
				k = slices.Index(s.aliases, unsafe.String(unsafe.SliceData(name), len(name)))
			}
			if k < 0 && s != nil {
				d.unknown = append(d.unknown, begin)
			}
		}
		switch {
		case k >= 0 && seen&(1<<k) == 0:
			seen, d.matched = seen|1<<k, true
			if f := &fields[k]; f.kind == reflect.String && i < len(text) && text[i] == '"' {
				i = d.string(i, (*string)(unsafe.Add(p, f.offset)))
			} else {
				i = d.value(i, f.plainShape, unsafe.Add(p, f.offset))
			}
		case k >= 0 || d.strict:
			return 0
		default:
			i = d.value(i, nil, nil)
		}
		if i == 0 {
			return 0
		} else if i+1 < len(text) && text[i] == ',' && text[i+1] == '"' {
			c, i = '"', i+1
			continue
		} else if c, i = d.next(i); c == '}' && (len(d.unknown) == outer || !d.misspells(s, seen, outer)) {
			return i + 1
		} else if c != ',' {
			return 0
		}
		c, i = d.next(i + 1)
	}
	return 0
}

// misspells reports whether an object lacks a field, and has a misspelling of its name. It takes the object's unknown
// names, which begin at an index, off the list.
func (d *plainReader) misspells(s *plainShape, seen uint64, from int) bool {
	names := d.unknown[from:]
	d.unknown = d.unknown[:from]
	if seen+1 == 1<<len(s.fields) {
		return false
	}
	for _, begin := range names {
		name, _ := d.quoted(begin)
		letters := row.LettersOf(name)
		for k := range s.spellings {
			if seen&(1<<k) == 0 && s.spellings[k].Misspelt(name, letters) {
				return true
			}
		}
	}
	return false
}

// plainIndex returns the index of the field of a name, or -1. No two differ only in case.
func plainIndex(fields []plainField, name string) int {
	wide := utf8.RuneCountInString(name) != len(name) // as the Kelvin sign, it may fold to ASCII
	for k := range fields {
		if own := fields[k].head[1 : len(fields[k].head)-2]; (wide || len(own) == len(name)) && strings.EqualFold(own, name) {
			return k
		}
	}
	return -1
}

func (d *plainReader) array(i int, s *plainShape, to *plainSlice) int {
	c, i := d.next(i)
	if c == ']' && s != nil {
		to.data = reflect.MakeSlice(s.typ, 0, 0).UnsafePointer()
	}
	for c != ']' {
		if s == nil {
			i = d.value(i, nil, nil)
		} else {
			if to.cap == 0 && s.elem.kind == reflect.String {
				*(*[]string)(unsafe.Pointer(to)) = d.strings.List(2)[:0]
			} else if to.len == to.cap {
				reflect.NewAt(s.typ, unsafe.Pointer(to)).Elem().Grow(max(to.len, 4))
			}
			to.len++
			i = d.value(i, s.elem, unsafe.Add(to.data, uintptr(to.len-1)*s.elem.size))
		}
		if i == 0 {
			return 0
		} else if c, i = d.next(i); c == ',' {
			i++
		} else if c != ']' {
			return 0
		}
	}
	if s != nil {
		to.cap = to.len // fused steps share it, and each may append
	}
	return i + 1
}

// byMethod gives the text of a value to its UnmarshalJSON. It gives a copy, since some such methods keep it.
func (d *plainReader) byMethod(i int, s *plainShape, p unsafe.Pointer) int {
	end := d.value(i, nil, nil)
	to := reflect.NewAt(s.typ, p).Interface().(json.Unmarshaler)
	if end == 0 || to.UnmarshalJSON(bytes.Clone(d.text[i:end])) != nil {
		return 0
	}
	return end
}

// byTextMethod gives a copy of a string to the UnmarshalText of its value.
func (d *plainReader) byTextMethod(i int, s *plainShape, p unsafe.Pointer) int {
	text, end := d.unquote(i)
	if s == nil || end == 0 {
		return end
	}
	to, is := reflect.NewAt(s.typ, p).Interface().(encoding.TextUnmarshaler)
	if !is || to.UnmarshalText(bytes.Clone(text)) != nil {
		return 0
	}
	return end
}

// plainDigits returns the number of the digits from i on, which may have overflowed, and where they end.
func plainDigits(text []byte, i int) (n uint64, end int) {
	for ; i < len(text) && text[i]-'0' < 10; i++ {
		n = 10*n + uint64(text[i]-'0')
	}
	return n, i
}

func (d *plainReader) number(from int, s *plainShape, p unsafe.Pointer) int {
	text, first := d.text, from
	if d.has(from, "-") {
		first++
	}
	n, end := plainDigits(text, first)
	if end == first || text[first] == '0' && end > first+1 {
		return 0
	}
	if s != nil && s.kind != reflect.Float64 { // the caller refuses a fraction behind it
		switch most := uint64(math.MaxUint64) >> (64 - 8*min(s.size, 8)); {
		case end-first > 19, s.kind == reflect.Int && n > most/2, s.kind != reflect.Int && (s.kind != reflect.Uint || n > most || first > from):
			return 0
		case first > from:
			n = -n
		}
		switch s.size {
		case 1:
			*(*uint8)(p) = uint8(n)
		case 2:
			*(*uint16)(p) = uint16(n)
		case 4:
			*(*uint32)(p) = uint32(n)
		default:
			*(*uint64)(p) = n
		}
		return end
	}
	if first = end + 1; d.has(end, ".") {
		if _, end = plainDigits(text, first); end == first {
			return 0
		}
	}
	if first = end + 1; d.has(end, "e") || d.has(end, "E") {
		if d.has(first, "-") || d.has(first, "+") {
			first++
		}
		if _, end = plainDigits(text, first); end == first {
			return 0
		}
	}
	if s != nil {
		x, err := strconv.ParseFloat(unsafe.String(&text[from], end-from), 64)
		if *(*float64)(p) = x; err != nil {
			return 0
		}
	}
	return end
}

// spacedTime reports whether it has read a time that readTime refuses.
func (d *plainReader) spacedTime(text []byte, p unsafe.Pointer) bool {
	t, err := row.ParseTime(text)
	*(*time.Time)(p) = t
	return err == nil && d.lenient
}

// readTime reports whether it has read a time. It needs package time only for another day, or a zone.
func (s *plainShape) readTime(text []byte, to *time.Time) bool {
	n := len(text)
	if n < 20 || n > 30 || text[n-1] != 'Z' || text[13] != ':' || text[16] != ':' {
		return to.UnmarshalText(text) == nil
	}
	hour, a := plainDigits(text, 11)
	minute, b := plainDigits(text, 14)
	second, c := plainDigits(text, 17)
	nanos, end := plainDigits(text, 20)
	if a != 13 || b != 16 || c != 19 || hour > 23 || minute > 59 || second > 59 || n > 20 && (text[19] != '.' || n == 21 || end != n-1) {
		return false
	}
	since := int64(3600*hour + 60*minute + second)
	if [len(s.day)]byte(text) != s.day { // never zero, since a text has no control character
		if to.UnmarshalText(text) != nil {
			return false
		}
		s.day, s.midnight = [len(s.day)]byte(text), to.Unix()-since
	}
	for ; n < 30; n++ {
		nanos *= 10
	}
	*to = time.Unix(s.midnight+since, int64(nanos)).UTC()
	return true
}
