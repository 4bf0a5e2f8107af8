package format

import (
	"encoding/binary"
	"encoding/json"
	"math/bits"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/row"
)

// Most records are plain: they are made of structs, slices, pointers and maps by string, with strings, numbers,
// booleans, times and types that convert themselves. We read and write these ourselves, several times as fast as
// encoding/json. At anything else the whole record goes to that package, so this code makes no error and no choice.

// A plainShape is a plain type, in one decoder or encoder.
type plainShape struct {
	kind   reflect.Kind // or one of the plain… constants
	typ    reflect.Type
	size   uintptr
	elem   *plainShape
	fields []plainField
	// Aliases has that of each field, or "". It is nil if none has one.
	aliases []string
	// Spellings has that of each field, for reading.
	spellings []row.Spelling
	notNull   bool

	// The day of the last time in UTC.
	day      [len("2006-01-02T")]byte // zero: there was none
	midnight int64                    // Unix seconds
}

// The kinds of shapes that package reflect does not have.
const (
	plainTime   = reflect.UnsafePointer + 1 + iota
	plainMethod // it has UnmarshalJSON, or MarshalJSON
	plainText   // it has UnmarshalText, or MarshalText
)

type plainField struct {
	*plainShape
	head      string // "name":
	offset    uintptr
	omitEmpty bool
	omitZero  bool

	// A head of up to 8 bytes, in the high ones of a word, and how many bits are left.
	word  uint64
	spare uint8
}

// A plainSlice is the memory of any slice.
type plainSlice struct {
	data     unsafe.Pointer
	len, cap int
}

// plain returns the shape of a type; nil if it is not plain.
func (w jsonWay) plain(t reflect.Type) *plainShape {
	return w.shape(t, map[reflect.Type]*plainShape{})
}

// shape is plain for a part of a type. Known has the shapes that are begun; if one is not plain, nor is the whole.
func (w jsonWay) shape(t reflect.Type, known map[reflect.Type]*plainShape) *plainShape {
	if s := known[t]; s != nil {
		return s
	}
	s := &plainShape{kind: t.Kind(), typ: t, size: t.Size(), notNull: row.RefusesJSONNull(t)}
	if t != reflect.TypeOf(time.Time{}) { // each field has its own last day
		known[t] = s
	}
	method := w.method(t)
	switch {
	case t == reflect.TypeOf(time.Time{}):
		s.kind = plainTime
	case t == reflect.TypeOf(json.Number("")), hasMethod(t, "MarshalJSONTo"), hasMethod(t, "UnmarshalJSONFrom"):
		return nil
	case method != "" && t.Name() == "": // encoding/json calls only some of the methods that such a struct inherits
		return nil
	case strings.HasSuffix(method, "JSON"):
		s.kind = plainMethod
	case method != "":
		s.kind = plainText
	case s.kind == reflect.Pointer, s.kind == reflect.Slice, s.kind == reflect.Map:
		s.elem = w.shape(t.Elem(), known)
		if s.elem == nil || !w.holdsPlainly(t) {
			return nil
		}
	case s.kind == reflect.Interface:
		if w == jsonWriting || t.NumMethod() > 0 {
			return nil
		}
	case s.kind == reflect.Struct:
		if !w.addFields(s, t, known) || len(s.fields) > 64 {
			return nil
		}
	case reflect.Int <= s.kind && s.kind <= reflect.Int64:
		s.kind = reflect.Int
	case reflect.Uint <= s.kind && s.kind <= reflect.Uint64:
		s.kind = reflect.Uint
	case s.kind != reflect.String && s.kind != reflect.Bool && s.kind != reflect.Float64:
		return nil
	}
	return s
}

func hasMethod(t reflect.Type, name string) bool {
	_, has := reflect.PointerTo(t).MethodByName(name)
	return has
}

// holdsPlainly reports whether a pointer, slice or map is plain if its element is.
func (w jsonWay) holdsPlainly(t reflect.Type) bool {
	switch elem := t.Elem().Kind(); t.Kind() {
	case reflect.Pointer:
		return t.Name() == "" && elem != reflect.Pointer && elem != reflect.Interface
	case reflect.Slice:
		return elem != reflect.Uint8
	}
	return t.Key().Kind() == reflect.String && w.method(t.Key()) == "" && (w == jsonReading || jsonKeepsAddress(t.Elem()))
}

// addFields adds those of a struct, and reports whether all are plain.
func (w jsonWay) addFields(s *plainShape, t reflect.Type, known map[reflect.Type]*plainShape) bool {
	names, usual := jsonNames(t, nil)
	slices.Sort(names)
	if !usual || len(slices.Compact(names)) != len(names) {
		return false
	}
	for _, m := range row.JSONMembers(t) {
		_, options, _ := strings.Cut(m.Tag.Get("json"), ",")
		of := w.shape(m.Type, known)
		if of == nil || m.Anonymous {
			return false
		}
		if of.notNull && row.Omits(m.Tag.Get("json")) {
			own := *of
			own.notNull = false
			of = &own
		}
		if w == jsonReading {
			s.spellings = append(s.spellings, row.SpellingInJSON(m))
		}
		field := plainField{plainShape: of, head: `"` + m.Key + `":`, offset: m.Offset}
		field.omitEmpty = strings.Contains(options, "omitempty")
		field.omitZero = w == jsonWriting && strings.Contains(options, "omitzero")
		if field.omitZero && of.kind != plainTime && hasMethod(jsonPointee(m.Type), "IsZero") {
			return false
		}
		var word [8]byte
		field.spare = uint8(64 - 8*copy(word[:], field.head))
		field.word = binary.LittleEndian.Uint64(word[:]) << field.spare
		s.fields = append(s.fields, field)
		s.aliases = append(s.aliases, m.Alias)
	}
	if strings.Join(s.aliases, "") == "" {
		s.aliases = nil
	}
	return true
}

// A plainRoot decides which records are tried. Where few are plain, the tries would only add to the time.
type plainRoot struct {
	shape *plainShape // nil: none is
	debt  int         // a failure adds 2, and a success takes 1
}

const plainDebt, plainPause = 32, 256

func (r *plainRoot) tries() bool {
	if r.debt > plainDebt {
		r.debt--
		return false
	}
	return r.shape != nil
}

// took notes how a try has ended, and returns that.
func (r *plainRoot) took(ok bool) bool {
	if ok {
		r.debt = max(r.debt-1, 0)
	} else if r.debt += 2; r.debt > plainDebt {
		r.debt += plainPause
	}
	return ok
}

// plainRun returns the index of the first quote, backslash or control character from i on, or the
// length of the text. Wide reports that a byte before it may be no ASCII.
func plainRun(text []byte, i int) (end int, wide bool) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	var all uint64
	for ; i+8 <= len(text); i += 8 {
		v := binary.LittleEndian.Uint64(text[i:])
		all |= v
		if stops := ((v - ' '*ones) | (v ^ '"'*ones - ones) | (v ^ '\\'*ones - ones)) &^ v & highs; stops != 0 {
			return i + bits.TrailingZeros64(stops)/8, all&highs != 0
		}
	}
	for ; i < len(text) && text[i] >= ' ' && text[i] != '"' && text[i] != '\\'; i++ {
		all |= uint64(text[i])
	}
	return i, all&highs != 0
}
