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
		return showRaw(v)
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

func showRaw(v raw) string {
	if v[0] == wire.Nil {
		return "null"
	}
	if b, ok := wire.Content(v); ok {
		return showBytes(b)
	}
	if at, ok := wire.Timestamp(wire.WithoutZones(v)); ok {
		return marshal(at.UTC().Format(time.RFC3339Nano))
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
