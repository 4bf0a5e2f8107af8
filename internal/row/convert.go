package row

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"time"
)

// SetInteger sets an integer or a float to a magnitude with a sign. It reports whether the value holds that exactly.
func SetInteger(v reflect.Value, magnitude uint64, negative bool) bool {
	i := int64(magnitude)
	switch {
	case v.CanUint():
		v.SetUint(magnitude)
		return v.Uint() == magnitude && (!negative || magnitude == 0)
	case v.CanFloat():
		v.SetFloat(float64(magnitude))
		exact := v.Float() < 1<<64 && uint64(v.Float()) == magnitude
		if negative {
			v.SetFloat(-v.Float())
		}
		return exact
	case negative:
		v.SetInt(-i)
		return v.Int() == -i && -i <= 0
	default:
		v.SetInt(i)
		return v.Int() == i && i >= 0
	}
}

// WithoutZeros returns the text of a decimal without the zeros at the end of its fraction, so 12.0 is an integer.
func WithoutZeros(text []byte) []byte {
	if bytes.IndexByte(text, '.') < 0 {
		return text
	}
	return bytes.TrimSuffix(bytes.TrimRight(text, "0"), []byte("."))
}

const dateSize = len("2006-01-02")

// AppendRFC3339 appends a time that databases print as 2026-03-04 05:06:07+01, with a T for its space and with the
// minutes of its offset. It appends any other text as it is.
func AppendRFC3339(dst, text []byte) []byte {
	start := len(dst)
	dst = append(dst, text...)
	if len(text) < len("2006-01-02 15:04:05Z") || text[dateSize] != ' ' {
		return dst
	}
	dst[start+dateSize] = 'T'
	switch offset := text[len(text)-len("+01"):]; {
	case string(offset) == "+00": // package time would return +00:00 in the machine's zone, if that is UTC
		return append(dst[:len(dst)-len(offset)], 'Z')
	case offset[0] == '+' || offset[0] == '-':
		return append(dst, ":00"...)
	}
	return dst
}

// ParseTime reads RFC 3339, and what AppendRFC3339 makes that of. A time without an offset is an error.
func ParseTime(text []byte) (t time.Time, err error) {
	var buffer [len(time.RFC3339Nano)]byte
	err = t.UnmarshalText(AppendRFC3339(buffer[:0], text))
	return t, err
}

// uuidGroups are the bytes between the hyphens of a UUID.
var uuidGroups = [...]int{4, 2, 2, 2, 6}

// AppendUUID appends 16 bytes in the usual form, with hyphens.
func AppendUUID(dst, id []byte) []byte {
	for i, size := range uuidGroups {
		if i > 0 {
			dst = append(dst, '-')
		}
		dst = hex.AppendEncode(dst, id[:size])
		id = id[size:]
	}
	return dst
}

// ParseUUID reads the form that AppendUUID writes, in any case, and reports whether the text has it.
func ParseUUID(text []byte) (id [16]byte, ok bool) {
	if len(text) != 2*len(id)+len(uuidGroups)-1 {
		return id, false
	}
	rest := id[:]
	for i, size := range uuidGroups {
		if i > 0 {
			if text[0] != '-' {
				return id, false
			}
			text = text[1:]
		}
		if _, err := hex.Decode(rest, text[:2*size]); err != nil {
			return id, false
		}
		rest, text = rest[size:], text[2*size:]
	}
	return id, true
}
