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

// Most records are plain: structs, slices and pointers of strings without escapes, numbers, booleans
// and times. We read and write these ourselves, in less than half of the fast library's time. At
// anything else the whole record goes to the libraries, so this code makes no error and no choice.

// A plainShape is a plain type, in one decoder or encoder.
type plainShape struct {
	kind   reflect.Kind // plainTime for a time
	typ    reflect.Type
	size   uintptr
	elem   *plainShape
	fields []plainField
	// Aliases has that of each field, or "". It is nil if none has one.
	aliases []string

	// The day of the last time in UTC.
	day      [len("2006-01-02T")]byte // zero: there was none
	midnight int64                    // Unix seconds
}

const plainTime = reflect.Invalid

type plainField struct {
	*plainShape
	head      string // "name":
	offset    uintptr
	omitEmpty bool

	// A head of up to 8 bytes, in the high ones of a word, and how many bits are left.
	word  uint64
	spare uint8
}

// A plainSlice is the memory of any slice.
type plainSlice struct {
	data     unsafe.Pointer
	len, cap int
}

// plain returns the shape of a type that is jsonAgreed; nil if it is not plain. Outer are those around it.
func (w jsonWay) plain(t reflect.Type, outer []reflect.Type) *plainShape {
	s := &plainShape{kind: t.Kind(), typ: t, size: t.Size()}
	switch {
	case t == reflect.TypeOf(time.Time{}):
		s.kind = plainTime
	case w.method(t) != "" || t == reflect.TypeOf(json.Number("")) || slices.Contains(outer, t):
		return nil
	case s.kind == reflect.Pointer, s.kind == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		if s.elem = w.plain(t.Elem(), append(outer, t)); s.elem == nil {
			return nil
		}
	case s.kind == reflect.Struct:
		if !w.addFields(s, t, append(outer, t)) || len(s.fields) > 64 {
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

// addFields adds those of a struct, and reports whether all are plain. It embeds no pointer, since it is jsonAgreed.
func (w jsonWay) addFields(s *plainShape, t reflect.Type, outer []reflect.Type) bool {
	for _, m := range row.JSONMembers(t) {
		_, options, _ := strings.Cut(m.Tag.Get("json"), ",")
		of := w.plain(m.Type, outer)
		if of == nil || m.Anonymous || w == jsonWriting && strings.Contains(options, "omitzero") {
			return false
		}
		field := plainField{plainShape: of, head: `"` + m.Key + `":`, offset: m.Offset}
		field.omitEmpty = strings.Contains(options, "omitempty")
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
