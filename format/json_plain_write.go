package format

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"time"
	"unsafe"
)

// plainMaxDepth bounds how many pointers, slices and maps lead to a plain value. Package encoding/json reports a cycle.
const plainMaxDepth = 100

// write appends the value at p, to which depth pointers, slices and maps have led. It returns nil if that is not plain.
func (s *plainShape) write(dst []byte, p unsafe.Pointer, depth int) []byte {
	switch s.kind {
	case reflect.String:
		text := *(*string)(p)
		if end, wide := plainRun(unsafe.Slice(unsafe.StringData(text), len(text)), 0); end < len(text) || wide {
			return plainQuote(dst, text)
		}
		return append(append(append(dst, '"'), text...), '"')
	case plainMethod:
		return plainCompact(dst, reflect.NewAt(s.typ, p).Interface().(json.Marshaler))
	case plainText:
		text, err := reflect.NewAt(s.typ, p).Interface().(encoding.TextMarshaler).MarshalText()
		if err != nil {
			return nil
		}
		return plainQuote(dst, unsafe.String(unsafe.SliceData(text), len(text)))
	case reflect.Int:
		spare := 64 - 8*s.size
		return strconv.AppendInt(dst, int64(s.bits(p)<<spare)>>spare, 10)
	case reflect.Uint:
		return strconv.AppendUint(dst, s.bits(p), 10)
	case reflect.Bool:
		return strconv.AppendBool(dst, *(*bool)(p))
	case reflect.Float64:
		if x := *(*float64)(p); x == 0 || 1e-6 <= math.Abs(x) && math.Abs(x) < 1e21 { // others have an exponent
			return strconv.AppendFloat(dst, x, 'f', -1, 64)
		}
		return nil
	case plainTime:
		return s.writeTime(append(dst, '"'), *(*time.Time)(p))
	case reflect.Struct:
		before := byte('{')
		for i := range s.fields {
			f := &s.fields[i]
			at := unsafe.Add(p, f.offset)
			if f.omitEmpty && f.empty(at) || f.omitZero && f.zero(at) {
				continue
			}
			if dst = f.write(append(append(dst, before), f.head...), at, depth); dst == nil {
				return nil
			}
			before = ','
		}
		if before == '{' {
			dst = append(dst, before)
		}
		return append(dst, '}')
	}
	data := *(*unsafe.Pointer)(p) // of a pointer, a map or a slice
	depth++
	switch {
	case data == nil:
		return append(dst, "null"...)
	case depth > plainMaxDepth:
		return nil
	case s.kind == reflect.Pointer:
		return s.elem.write(dst, data, depth)
	case s.kind == reflect.Map:
		return s.writeEntries(dst, p, depth)
	}
	dst = append(dst, '[')
	for i := range (*plainSlice)(p).len {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst = s.elem.write(dst, unsafe.Add(data, uintptr(i)*s.elem.size), depth); dst == nil {
			return nil
		}
	}
	return append(dst, ']')
}

// plainCompact appends the result of MarshalJSON without spaces. One that may have lost invalid bytes is not plain.
func plainCompact(dst []byte, v json.Marshaler) []byte {
	text, err := v.MarshalJSON()
	out := bytes.NewBuffer(dst)
	if err != nil || bytes.Contains(text, []byte(`\ufffd`)) || json.Compact(out, text) != nil {
		return nil
	}
	return out.Bytes()
}

// zero reports whether omitzero leaves a value out.
func (s *plainShape) zero(p unsafe.Pointer) bool {
	if s.kind == plainTime {
		return (*time.Time)(p).IsZero()
	}
	return reflect.NewAt(s.typ, p).Elem().IsZero()
}

// bits returns those of an integer or a boolean.
func (s *plainShape) bits(p unsafe.Pointer) uint64 {
	switch s.size {
	case 1:
		return uint64(*(*uint8)(p))
	case 2:
		return uint64(*(*uint16)(p))
	case 4:
		return uint64(*(*uint32)(p))
	}
	return *(*uint64)(p)
}

// empty reports whether omitempty leaves a value out.
func (s *plainShape) empty(p unsafe.Pointer) bool {
	switch s.typ.Kind() {
	case reflect.Struct, reflect.Complex64, reflect.Complex128, reflect.Func, reflect.Chan:
		return false
	case reflect.Map, reflect.Array:
		return reflect.NewAt(s.typ, p).Elem().Len() == 0
	case reflect.Float32:
		return *(*float32)(p) == 0
	case reflect.String:
		return *(*string)(p) == ""
	case reflect.Slice:
		return (*plainSlice)(p).len == 0
	case reflect.Float64:
		return *(*float64)(p) == 0
	case reflect.Pointer:
		return *(*unsafe.Pointer)(p) == nil
	}
	return s.bits(p) == 0
}

// writeTime appends a time and its closing quote.
func (s *plainShape) writeTime(dst []byte, t time.Time) []byte {
	since := uint64(t.Unix() - s.midnight)
	if utc := t.Location() == time.UTC; !utc || since >= 24*3600 || s.day[0] == 0 {
		out, err := t.AppendText(dst)
		if err != nil {
			return nil
		} else if utc {
			s.day, s.midnight = [len(s.day)]byte(out[len(dst):]), t.Truncate(24*time.Hour).Unix()
		}
		return append(out, '"')
	}
	h, m, sec := byte(since/3600), byte(since/60%60), byte(since%60)
	dst = append(append(dst, s.day[:]...), '0'+h/10, '0'+h%10, ':', '0'+m/10, '0'+m%10, ':', '0'+sec/10, '0'+sec%10)
	if nanos := uint32(t.Nanosecond()); nanos > 0 {
		for dst = append(dst, '.'); nanos > 0; nanos = nanos % 1e8 * 10 {
			dst = append(dst, '0'+byte(nanos/1e8))
		}
	}
	return append(dst, 'Z', '"')
}
