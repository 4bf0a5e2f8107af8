package format

import (
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"
)

// write appends the value at p. It returns nil if that is not plain.
func (s *plainShape) write(dst []byte, p unsafe.Pointer) []byte {
	switch s.kind {
	case reflect.String:
		text := *(*string)(p)
		end, wide := plainRun(unsafe.Slice(unsafe.StringData(text), len(text)), 0)
		if end < len(text) || wide && (!utf8.ValidString(text) || strings.Contains(text, "\u2028") || strings.Contains(text, "\u2029")) {
			return nil
		}
		return append(append(append(dst, '"'), text...), '"')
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
			if f := &s.fields[i]; !f.omitEmpty || !f.empty(unsafe.Add(p, f.offset)) {
				if dst, before = f.write(append(append(dst, before), f.head...), unsafe.Add(p, f.offset)), ','; dst == nil {
					return nil
				}
			}
		}
		if before == '{' {
			dst = append(dst, before)
		}
		return append(dst, '}')
	}
	data := *(*unsafe.Pointer)(p) // of a pointer or a slice
	if data == nil {
		return append(dst, "null"...)
	} else if s.kind == reflect.Pointer {
		return s.elem.write(dst, data)
	}
	dst = append(dst, '[')
	for i := range (*plainSlice)(p).len {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst = s.elem.write(dst, unsafe.Add(data, uintptr(i)*s.elem.size)); dst == nil {
			return nil
		}
	}
	return append(dst, ']')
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
	switch s.kind {
	case reflect.Struct, plainTime:
		return false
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
