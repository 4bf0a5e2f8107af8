package shape

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/askback/askback/internal/codec/wire"
)

// JSON returns a stored value for people to read. Fields are in their order and the keys of maps are sorted. What the
// library puts around a single value is left out. Bytes are a text if they are printable, and else "0x" and their digits.
func (f Form) JSON(value []byte) ([]byte, error) {
	v, err := f.decode(value)
	if err != nil {
		return nil, err
	}
	return []byte(show(f.Shape, v)), nil
}

func show(s *Shape, v any) string {
	if s.Kind == Pointer {
		return show(s.Elem, v)
	}
	switch v := v.(type) {
	case []any:
		return showParts(s, v)
	case []byte:
		return showBytes(v)
	case raw:
		if s.Kind == Any {
			text, _ := showAny(v, 0)
			return text
		}
		return showRaw(v)
	case time.Time:
		return marshal(v.Format(time.RFC3339Nano))
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return marshal(fmt.Sprint(v))
		}
		if s.Kind == "float32" {
			return marshal(float32(v))
		}
	}
	return marshal(v)
}

func showParts(s *Shape, parts []any) string {
	var texts []string
	switch s.Kind {
	case Struct:
		for i, f := range s.Fields {
			if f.Ours && f.Name == "Value" {
				return show(f.Shape, parts[i])
			}
			if f.Name != "_" {
				texts = append(texts, marshal(f.Name)+":"+show(f.Shape, parts[i]))
			}
		}
	case Map:
		for pair := range slices.Chunk(parts, 2) {
			key := show(s.Key, pair[0])
			if key[0] != '"' {
				key = marshal(key)
			}
			texts = append(texts, key+":"+show(s.Elem, pair[1]))
		}
		slices.Sort(texts)
	default:
		for _, part := range parts {
			texts = append(texts, show(s.Elem, part))
		}
		return "[" + strings.Join(texts, ",") + "]"
	}
	return "{" + strings.Join(texts, ",") + "}"
}

// showAny returns what an interface has held, and what follows that in v.
func showAny(v []byte, depth int) (text string, rest []byte) {
	if wire.IsNest(v[0]) && depth <= wire.MaxDynamic {
		head, _, count := wire.Measure(v)
		texts, rest := make([]string, count), v[head:]
		for i := range texts {
			texts[i], rest = showAny(rest, depth+1)
		}
		if wire.IsArray(v[0]) {
			return "[" + strings.Join(texts, ",") + "]", rest
		}
		for i := range count / 2 {
			if texts[i] = texts[2*i] + ":" + texts[2*i+1]; texts[i][0] != '"' { // no writer makes such a key
				return "null", rest
			}
		}
		return "{" + strings.Join(texts[:count/2], ",") + "}", rest
	}
	end, _ := wire.Skip(v, 0, max(maxDepth, wire.MaxDynamic))
	goType, value, ok := wire.Dynamic(v)
	if !ok {
		return showScalar(v[:end]), v[end:]
	}
	if digits, _ := wire.Content(value); goType == wire.DynamicNumber && json.Valid(digits) {
		return string(digits), v[end:]
	}
	text, _ = showAny(value, depth)
	return text, v[end:]
}

func showScalar(v []byte) string {
	if text, ok := wire.Content(v); ok {
		return marshal(string(text))
	}
	return showRaw(v)
}

func showRaw(v raw) string {
	if b, ok := wire.Content(v); ok {
		return showBytes(b)
	}
	if x, ok := wire.Scalar(wire.Plain(v)); ok {
		return show(new(Shape), x)
	}
	return marshal("0x" + hex.EncodeToString(v))
}

func showBytes(b []byte) string {
	if text := string(b); utf8.Valid(b) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return marshal(text)
	}
	return marshal("0x" + hex.EncodeToString(b))
}

func marshal(v any) string {
	text, _ := json.Marshal(v) // of a text, a truth value or a finite number
	return string(text)
}
