package shape

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/stored"
)

// FromJSON returns the stored value of a text such as JSON prints. What is null or missing is zero.
// Was is the value that it replaces, or nil. JSON does not show all of a value, such as time zones,
// so the parts of was that look the same stay as they are.
func (f Form) FromJSON(text, was []byte) ([]byte, error) {
	if !json.Valid(text) {
		return nil, errors.New("the value is missing, or no JSON")
	}
	var old any
	if was != nil {
		old, _ = f.decode(was) // one that cannot be read is replaced whole
	}
	v, err := fromJSON(f.Shape, tree(text), old)
	switch {
	case err != nil:
		return nil, fmt.Errorf("value%w", err)
	case f.Encoding == Own:
		own, _ := wire.Content(v.(raw))
		return own, nil
	case f.Encoding == Flat:
		return appendFlat(nil, f.Shape, v), nil
	}
	return appendCodec(nil, f.Shape, v), nil
}

// SameJSON reports whether two texts are the same but for spaces, escapes and the order of members.
func SameJSON(a, b []byte) bool { return reflect.DeepEqual(tree(a), tree(b)) }

func tree(text []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); d.Decode(&v) != nil {
		return string(text)
	}
	return v
}

// fromJSON returns a value as decode does. Its errors begin with a path.
func fromJSON(s *Shape, j, old any) (any, error) {
	olds, _ := old.([]any)
	switch {
	case old != nil && reflect.DeepEqual(j, tree([]byte(show(s, old)))):
		return old, nil
	case j == nil && (s.Kind == Pointer || s.Kind == List || s.Kind == Map || s.Kind == Bytes):
		return nil, nil
	case s.Kind == Pointer:
		return fromJSON(s.Elem, j, old)
	case s.Kind == Struct:
		return structFromJSON(s, j, olds)
	case s.Kind == Map:
		return mapFromJSON(s, j, olds)
	case s.Kind != List && s.Kind != Array:
		return leafFromJSON(s, j)
	}
	list, ok := j.([]any)
	if j == nil {
		list = make([]any, s.Len)
	} else if !ok || s.Kind == Array && len(list) != s.Len {
		return nil, unlike(s, j)
	}
	for i := range list {
		var err error
		if list[i], err = fromJSON(s.Elem, list[i], partOf(olds, i)); err != nil {
			return nil, fmt.Errorf("[%d]%w", i, err)
		}
	}
	return list, nil
}

func partOf(parts []any, i int) any {
	if i < len(parts) {
		return parts[i]
	}
	return nil
}

func unlike(s *Shape, j any) error {
	return fmt.Errorf(": want %.200s, got %.80s", strings.ReplaceAll(s.String(), "~", ""), marshal(j))
}

func structFromJSON(s *Shape, j any, old []any) (_ any, err error) {
	wraps := slices.ContainsFunc(s.Fields, func(f Field) bool { return f.Ours && f.Name == "Value" })
	members, ok := j.(map[string]any)
	if wraps {
		members = map[string]any{"Some": true, "Value": j}
	} else if !ok && j != nil {
		return nil, unlike(s, j)
	}
	parts := make([]any, len(s.Fields))
	for i, f := range s.Fields {
		member, given := members[f.Name]
		if delete(members, f.Name); wraps && !given && old != nil {
			parts[i] = old[i]
		} else if parts[i], err = fromJSON(f.Shape, member, partOf(old, i)); err != nil && wraps {
			return nil, err
		} else if err != nil {
			return nil, fmt.Errorf(".%s%w", f.Name, err)
		}
	}
	if !wraps && len(members) > 0 {
		return nil, fmt.Errorf(": there is no field %.80q in %.200v", slices.Sorted(maps.Keys(members))[0], s)
	}
	return parts, nil
}

func mapFromJSON(s *Shape, j any, old []any) (any, error) {
	members, ok := j.(map[string]any)
	if !ok {
		return nil, unlike(s, j)
	}
	pairs, parts := map[string][]any{}, []any{}
	for pair := range slices.Chunk(old, 2) {
		pairs[show(s.Key, pair[0])] = pair
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		key, err := fromJSON(s.Key, name, partOf(pairs[marshal(name)], 0))
		if err != nil { // a key that is no text is shown within one
			key, err = fromJSON(s.Key, tree([]byte(name)), partOf(pairs[name], 0))
		}
		var elem any
		if err == nil {
			elem, err = fromJSON(s.Elem, members[name], partOf(pairs[show(s.Key, key)], 1))
		}
		if err != nil {
			return nil, fmt.Errorf("[%.80q]%w", name, err)
		}
		parts = append(parts, key, elem)
	}
	return parts, nil
}

func leafFromJSON(s *Shape, j any) (v any, err error) {
	text, isText := j.(string)
	digits, ok := fmt.Sprint(j), isText || j == nil // a number may be in quotes, as NaN is
	if j == nil {
		digits = "0"
	}
	switch n := numbers[s.Kind]; {
	case n.class == 'i':
		v, err = strconv.ParseInt(digits, 10, n.bits)
	case n.class == 'u':
		v, err = strconv.ParseUint(digits, 10, n.bits)
	case n.class == 'f':
		v, err = strconv.ParseFloat(digits, n.bits)
	case s.Kind == Bool && (j == nil || j == true || j == false):
		v = j == true
	case s.Kind == String && ok:
		v = text
	case s.Kind == Bytes && ok:
		v = shownBytes(text)
	case s.Kind == Time && ok:
		var at time.Time
		if isText {
			at, err = time.Parse(time.RFC3339Nano, text)
		}
		v = raw(wire.AppendTime(nil, at.UTC()))
	case s.Kind == Text && isText:
		v = raw(appendCodec(nil, s, string(shownBytes(text))))
	case (s.Kind == Binary || s.Kind == Protobuf) && isText:
		v = raw(appendCodec(nil, s, shownBytes(text)))
	case s.Kind == Any && j == nil:
		v = raw{wire.Nil}
	case s.Kind == Any || s.Kind == Msgpack || s.Kind == Registered:
		return nil, errors.New(": only the program can write it, since JSON does not tell its Go type: leave it as it is")
	}
	if v == nil || err != nil {
		return nil, unlike(s, j)
	}
	return v, nil
}

// shownBytes undoes showBytes.
func shownBytes(text string) []byte {
	if b, err := hex.DecodeString(strings.TrimPrefix(text, "0x")); err == nil && showBytes(b) == marshal(text) {
		return b
	}
	return []byte(text)
}

// shapeOf returns that of a part of a value.
func (s *Shape) shapeOf(part int) *Shape {
	switch {
	case s.Kind == Struct:
		return s.Fields[part].Shape
	case s.Kind == Map && part%2 == 0:
		return s.Key
	}
	return s.Elem
}

func appendFlat(dst []byte, s *Shape, v any) []byte {
	switch v := v.(type) {
	case int64:
		return binary.AppendVarint(dst, v)
	case uint64:
		if s.Kind == "uint8" {
			return append(dst, byte(v))
		}
		return binary.AppendUvarint(dst, v)
	case float64:
		if s.Kind == "float32" {
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v)))
		}
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
	case string:
		return stored.AppendText(dst, v)
	case []byte:
		return stored.AppendText(append(dst, 1), v)
	case []any:
		if s.Kind == List {
			dst = binary.AppendUvarint(dst, uint64(len(v))+1)
		}
		for i, part := range v {
			dst = appendFlat(dst, s.shapeOf(i), part)
		}
		return dst
	case bool:
		if v {
			return append(dst, 1)
		}
	}
	return append(dst, 0)
}

func appendCodec(dst []byte, s *Shape, v any) []byte {
	switch v := v.(type) {
	case bool:
		return wire.AppendBool(dst, v)
	case int64:
		return wire.AppendInt(dst, v)
	case uint64:
		return wire.AppendUint(dst, v)
	case float64:
		return wire.AppendFloat(dst, v)
	case string:
		return append(wire.AppendStr(dst, len(v)), v...)
	case []byte:
		return append(wire.AppendBin(dst, len(v)), v...)
	case raw:
		return append(dst, v...)
	case []any:
		return appendParts(dst, s, v)
	}
	return append(dst, wire.Nil)
}

func appendParts(dst []byte, s *Shape, parts []any) []byte {
	switch {
	case s.Kind == Pointer:
		return appendParts(dst, s.Elem, parts)
	case s.Kind == Struct:
		dst = wire.AppendMap(dst, len(parts))
	case s.Kind == Map:
		dst = wire.AppendMap(dst, len(parts)/2)
	case s.Kind == Array && s.Elem.Kind == "uint8":
		return appendFlat(wire.AppendBin(dst, len(parts)), s, parts)
	default:
		dst = wire.AppendArray(dst, len(parts))
	}
	for i, part := range parts {
		if s.Kind == Struct {
			dst = appendCodec(dst, s, s.Fields[i].Name)
		}
		dst = appendCodec(dst, s.shapeOf(i), part)
	}
	return dst
}
