package inspect

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/askback/askback/internal/codec/wire"
)

// A KeyError occurs when a text is no key of a step.
type KeyError struct{ text string }

// Error says how its keys are typed.
func (e *KeyError) Error() string { return e.text }

// A layout is the text of codec.KeyForm.Layout, parsed. It writes and reads keys as that form does.
type layout struct {
	kind  string // as in the text; or struct, array, pointer, binary; or digits, a number in a map of package state
	n     int    // of an array or a binary
	names []string
	parts []*layout // the fields of a struct, or the element of an array or a pointer
}

// parseLayout returns nil for a text that is none.
func parseLayout(text string) *layout {
	if l, rest := cutLayout(text, 0); rest == "" {
		return l
	}
	return nil
}

// Bounds on a layout, which may come from a file.
const (
	deepest = 64
	longest = 1 << 16
)

func cutLayout(text string, depth int) (*layout, string) {
	switch {
	case depth > deepest:
		return nil, ""
	case strings.HasPrefix(text, "{"):
		l := &layout{kind: "struct"}
		for text = text[1:]; !strings.HasPrefix(text, "}"); {
			name, rest, ok := strings.Cut(strings.TrimPrefix(text, " "), ":")
			part, rest := cutLayout(rest, depth+1)
			if !ok || part == nil {
				return nil, ""
			}
			l.names, l.parts, text = append(l.names, name), append(l.parts, part), rest
		}
		return l, text[1:]
	case strings.HasPrefix(text, "*"):
		part, rest := cutLayout(text[1:], depth+1)
		if part == nil {
			return nil, ""
		}
		return &layout{kind: "pointer", parts: []*layout{part}}, rest
	case strings.HasPrefix(text, "["):
		digits, rest, _ := strings.Cut(text[1:], "]")
		n, err := strconv.Atoi(digits)
		part, rest := cutLayout(rest, depth+1)
		if err != nil || n < 0 || n > longest || part == nil {
			return nil, ""
		}
		return &layout{kind: "array", n: n, parts: []*layout{part}}, rest
	}
	end := strings.IndexAny(text+" ", " }")
	if n, err := strconv.Atoi(strings.TrimPrefix(text[:end], "binary")); err == nil {
		return &layout{kind: "binary", n: n}, text[end:]
	}
	return &layout{kind: text[:end]}, text[end:]
}

// String tells a user what to type.
func (l *layout) String() string {
	switch l.kind {
	case "struct":
		fields := make([]string, len(l.parts))
		for i, p := range l.parts {
			fields[i] = string(textJSON(l.names[i])) + ":" + p.String()
		}
		return "{" + strings.Join(fields, ",") + "}"
	case "array":
		return fmt.Sprintf("[%d × %v]", l.n, l.parts[0])
	case "pointer":
		return l.parts[0].String() + " or null"
	case "binary":
		return fmt.Sprintf("%d bytes", l.n)
	case "digits", "integer":
		return "integer"
	case "float32", "float64":
		return "number"
	case "text", "textform":
		return "text"
	case "bool", "time":
		return l.kind
	}
	return "bytes"
}

// parse returns the encoded keys that a text stands for: one, or two if it looks like bytes that are shown in digits.
func (l *layout) parse(text string) ([][]byte, error) {
	switch l.kind {
	case "text":
		if b, ok := fromHex(text); ok && !isText(b) {
			return [][]byte{[]byte(text), b}, nil
		}
		return [][]byte{[]byte(text)}, nil
	case "binary":
		b, err := l.bytes(text)
		return [][]byte{b}, err
	case "digits":
		if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			return [][]byte{strconv.AppendUint(nil, n, 10)}, nil
		} else if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return [][]byte{strconv.AppendInt(nil, n, 10)}, nil
		}
		return nil, errors.New("want an integer")
	case "pointer":
		return l.parsePointer(text)
	case "struct", "array":
		key, err := l.append([]byte{}, []byte(text))
		if err != nil {
			err = fmt.Errorf("%w; its keys are JSON of the form %v", err, l)
		}
		return [][]byte{key}, err
	}
	key, err := l.appendOne(nil, text)
	return [][]byte{key}, err
}

// parsePointer is parse for a pointer. The text null stands for nil, and also for a text of these letters.
func (l *layout) parsePointer(text string) (keys [][]byte, err error) {
	var key []byte
	if len(l.parts[0].parts) > 0 {
		key, err = l.parts[0].append([]byte{wire.True}, []byte(text))
	} else {
		key, err = l.parts[0].appendOne([]byte{wire.True}, text)
	}
	if err == nil {
		keys = append(keys, key)
	}
	if text == "null" {
		return append(keys, []byte{wire.Nil}), nil
	}
	return keys, err
}

// append appends the key that a JSON text is.
func (l *layout) append(dst []byte, text json.RawMessage) (_ []byte, err error) {
	switch l.kind {
	case "pointer":
		if string(text) == "null" {
			return append(dst, wire.Nil), nil
		}
		return l.parts[0].append(append(dst, wire.True), text)
	case "struct":
		var fields map[string]json.RawMessage
		if json.Unmarshal(text, &fields) != nil {
			return nil, errors.New("want an object")
		}
		for i, name := range l.names {
			if fields[name] == nil {
				return nil, fmt.Errorf("field %s is missing", name)
			}
			if dst, err = l.parts[i].append(dst, fields[name]); err != nil {
				return nil, fmt.Errorf("field %s: %w", name, err)
			}
			delete(fields, name)
		}
		for name := range fields {
			return nil, fmt.Errorf("there is no field %.80q", name)
		}
		return dst, nil
	case "array":
		var all []json.RawMessage
		if json.Unmarshal(text, &all) != nil || len(all) != l.n {
			return nil, fmt.Errorf("want a list of %d", l.n)
		}
		for i := 0; i < l.n && err == nil; i++ {
			dst, err = l.parts[0].append(dst, all[i])
		}
		return dst, err
	}
	one := string(text)
	if text[0] == '"' {
		_ = json.Unmarshal(text, &one) // it is a part of a valid text
	} else if l.String() == "text" {
		return nil, errors.New("want a text in quotes")
	}
	return l.appendOne(dst, one)
}

// appendOne appends a single value in msgpack form.
func (l *layout) appendOne(dst []byte, text string) ([]byte, error) {
	switch l.kind {
	case "text", "textform":
		if b, ok := fromHex(text); ok && !isText(b) {
			text = string(b)
		}
		return append(wire.AppendStr(dst, len(text)), text...), nil
	case "binary":
		b, err := l.bytes(text)
		return append(wire.AppendBin(dst, len(b)), b...), err
	case "integer":
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return wire.AppendInt(dst, n), nil
		} else if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			return wire.AppendUint(dst, n), nil
		}
		return nil, errors.New("want an integer")
	case "float32", "float64":
		bits, _ := strconv.Atoi(l.kind[5:])
		x, err := strconv.ParseFloat(text, bits)
		if err != nil {
			return nil, errors.New("want a number")
		}
		if x == 0 { // -0 is the same key
			x = 0
		}
		return wire.AppendFloat(dst, x), nil
	case "bool":
		if text != "true" && text != "false" {
			return nil, errors.New("want true or false")
		}
		return wire.AppendBool(dst, text == "true"), nil
	case "time":
		at, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			return nil, errors.New("want a time such as 2026-01-02T15:04:05Z")
		}
		return wire.AppendTime(dst, at.UTC()), nil
	}
	b, ok := fromHex(text)
	if !ok {
		return nil, errors.New("its type writes itself: want 0x and the digits that a listing shows")
	}
	if l.kind == "binaryform" {
		dst = wire.AppendBin(dst, len(b))
	}
	return append(dst, b...), nil
}

func (l *layout) bytes(text string) ([]byte, error) {
	if b, ok := fromHex(text); ok && len(b) == l.n {
		return b, nil
	}
	if len(text) != l.n {
		return nil, fmt.Errorf("want %d bytes: as a text, or as 0x and %d digits", l.n, 2*l.n)
	}
	return []byte(text), nil
}

func fromHex(text string) ([]byte, bool) {
	digits, ok := strings.CutPrefix(text, "0x")
	b, err := hex.DecodeString(digits)
	return b, ok && err == nil
}

// isText reports whether bytes can be given on a command line, and shown in JSON.
func isText(b []byte) bool { return utf8.Valid(b) && !strings.Contains(string(b), "\x00") }

// show returns a key as JSON, and whether some of it is shown as bytes. The layout may be nil.
func (l *layout) show(key []byte) (text json.RawMessage, opaque bool) {
	switch {
	case l == nil || l.kind == "text" || l.kind == "binary":
		if isText(key) {
			return textJSON(string(key)), false
		}
	case l.kind == "digits":
		if _, err := strconv.ParseFloat(string(key), 64); err == nil && json.Valid(key) {
			return append([]byte{}, key...), false
		}
	default:
		r := keyReader{rest: key, parts: longest}
		if r.read(l); !r.bad && len(r.rest) == 0 {
			return r.out, r.opaque
		}
	}
	return hexJSON(key), true
}

type keyReader struct {
	rest, out   []byte
	parts       int // how many more it reads: empty structs take no bytes
	bad, opaque bool
}

func (r *keyReader) read(l *layout) {
	if r.parts--; r.parts < 0 {
		r.bad = true
	}
	switch {
	case r.bad:
	case l.kind == "struct":
		r.out = append(r.out, '{')
		for i, part := range l.parts {
			r.comma(i)
			r.out = append(append(r.out, textJSON(l.names[i])...), ':')
			r.read(part)
		}
		r.out = append(r.out, '}')
	case l.kind == "pointer":
		r.pointer(l.parts[0])
	case l.kind == "array":
		r.out = append(r.out, '[')
		for i := 0; i < l.n && !r.bad; i++ {
			r.comma(i)
			r.read(l.parts[0])
		}
		r.out = append(r.out, ']')
	default:
		end, err := wire.Skip(r.rest, 0, deepest)
		if r.bad = err != nil; !r.bad {
			one, ok := r.one(l, r.rest[:end])
			r.out, r.rest, r.bad = append(r.out, one...), r.rest[end:], !ok
		}
	}
}

func (r *keyReader) pointer(to *layout) {
	switch {
	case len(r.rest) > 0 && r.rest[0] == wire.Nil:
		r.out, r.rest = append(r.out, "null"...), r.rest[1:]
	case len(r.rest) > 0 && r.rest[0] == wire.True:
		r.rest = r.rest[1:]
		r.read(to)
	default:
		r.bad = true
	}
}

func (r *keyReader) comma(i int) {
	if i > 0 {
		r.out = append(r.out, ',')
	}
}

func (r *keyReader) one(l *layout, v []byte) (text []byte, ok bool) {
	switch l.kind {
	case "integer":
		n, negative, ok := wire.Integer(v)
		if negative {
			return strconv.AppendInt(nil, int64(n), 10), ok
		}
		return strconv.AppendUint(nil, n, 10), ok
	case "float32", "float64":
		x, ok := wire.Number(v)
		bits, _ := strconv.Atoi(l.kind[5:])
		if text = strconv.AppendFloat(nil, x, 'g', -1, bits); math.IsNaN(x) || math.IsInf(x, 0) {
			text = textJSON(string(text))
		}
		return text, ok
	case "bool":
		return strconv.AppendBool(nil, v[0] == wire.True), v[0] == wire.True || v[0] == wire.False
	case "time":
		at, ok := wire.Timestamp(v)
		return textJSON(at.UTC().Format(time.RFC3339Nano)), ok
	case "text", "textform", "binary", "binaryform":
		if v, ok = wire.Content(v); !ok || l.kind != "binaryform" && isText(v) {
			return textJSON(string(v)), ok
		}
	}
	r.opaque = true
	return hexJSON(v), true
}
