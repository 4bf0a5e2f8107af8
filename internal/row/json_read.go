package row

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A JSONReader knows where the JSON of a row is read differently from encoding/json. Goroutines may share it.
type JSONReader struct {
	// Type is to reading what WrittenInJSON is to writing.
	Type reflect.Type
	// HasAny reports that the type has an any, in which a number may be rounded.
	HasAny bool

	of      reflect.Type
	shape   *jsonShape
	members map[reflect.Type][]JSONMember // of each struct within it
	aliases [][]byte                      // of those members, in quotes
	lenient bool                          // Mend may help with a text that encoding/json refuses
	always  bool                          // or with any text: it has an sql.Null of an object
}

var jsonReaderOf sync.Map // the results of ReadInJSON

// ReadInJSON returns the reader of a type.
func ReadInJSON(t reflect.Type) *JSONReader {
	known, ok := jsonReaderOf.Load(t)
	if !ok {
		known, _ = jsonReaderOf.LoadOrStore(t, newJSONReader(t))
	}
	return known.(*JSONReader)
}

func newJSONReader(t reflect.Type) *JSONReader {
	r := &JSONReader{Type: twins{jsonReaders}.of(t, nil), of: t, members: map[reflect.Type][]JSONMember{}}
	r.shape = jsonShapeOf(t, map[reflect.Type]*jsonShape{})
	Contains(t, func(part reflect.Type) bool {
		kind := KindOf(part)
		r.HasAny = r.HasAny || kind == Any
		r.lenient = r.lenient || kind == Time || kind == Null || kind == UUID
		r.always = r.always || kind == Null && isObject(Nullable(part))
		if kind != Struct && kind != Null {
			return false
		}
		r.members[part] = JSONMembers(part)
		for _, m := range r.members[part] {
			if m.Alias != "" {
				r.aliases = append(r.aliases, []byte(`"`+m.Alias+`"`))
			}
		}
		return false
	})
	return r
}

func isObject(t reflect.Type) bool {
	kind := KindOf(Pointee(t))
	return kind == Struct || kind == Map || kind == Any
}

// Unmarshal sets a value, which is zero and addressable, to a document. No number in an any is rounded.
func (r *JSONReader) Unmarshal(text []byte, v reflect.Value) error {
	if r.Type != r.of {
		v = As(v, r.Type)
	}
	if r.Misreads(text) {
		text = r.Mend(text)
	}
	err := r.unmarshal(text, v)
	if err != nil && r.lenient {
		v.SetZero()
		err = r.unmarshal(r.Mend(text), v)
	}
	return err
}

func (r *JSONReader) unmarshal(text []byte, v reflect.Value) error {
	if r.HasAny && hasLongNumber(text) && json.Valid(text) {
		return UnmarshalExactly(text, v, true)
	}
	return json.Unmarshal(text, v.Addr().Interface())
}

// Misreads reports whether encoding/json may accept a text, and skip a part that Mend has it read.
func (r *JSONReader) Misreads(text []byte) bool {
	if r.always || r.aliases == nil || bytes.IndexByte(text, '_') < 0 {
		return r.always
	}
	return slices.ContainsFunc(r.aliases, func(alias []byte) bool { return bytes.Contains(text, alias) })
}

// Mend returns a text in the spelling that encoding/json needs, without changing the given one:
//
//	"2026-03-04 05:06:07+01"  for a time         "2026-03-04T05:06:07+01:00"
//	5                         for sql.NullInt64  {"Int64":5,"Valid":true}
//	"0190a5c4-…"              for [16]byte       [1,144,165,196,…]
//	"user_id":                for UserID         "UserID":
func (r *JSONReader) Mend(text []byte) []byte {
	if !r.lenient && r.aliases == nil || !json.Valid(text) {
		return text
	}
	value := bytes.TrimSpace(text)
	start := bytes.IndexByte(text, value[0])
	return slices.Concat(text[:start], r.mend(value, r.of), text[start+len(value):])
}

// mend takes a valid value without spaces around it.
func (r *JSONReader) mend(text []byte, t reflect.Type) []byte {
	kind := KindOf(t)
	switch {
	case text[0] == 'n':
	case kind == Pointer:
		return r.mend(text, t.Elem())
	case kind == Time && text[0] == '"' && !Overrides(t, jsonReaders...):
		return mendTime(text)
	case Has(t, jsonReaders...):
	case kind == UUID && text[0] == '"':
		return mendUUID(text)
	case kind == Null && !isNullObject(text, t):
		head := []byte(`{"` + t.Field(0).Name + `":`)
		return slices.Concat(head, r.mend(text, Nullable(t)), []byte(`,"Valid":true}`))
	case kind == List && text[0] == '[', kind == Map && text[0] == '{':
		return splice(text, func(p *part) { p.value = r.mend(p.value, t.Elem()) })
	case (kind == Struct || kind == Null) && text[0] == '{':
		return r.mendObject(text, r.members[t])
	}
	return text
}

func mendTime(quoted []byte) []byte {
	text := quoted[1 : len(quoted)-1]
	if _, err := ParseTime(text); err != nil {
		return quoted // so that the error shows what the record has
	}
	return append(AppendRFC3339([]byte{'"'}, text), '"')
}

func mendUUID(quoted []byte) []byte {
	id, ok := ParseUUID(quoted[1 : len(quoted)-1])
	if !ok {
		return quoted
	}
	numbers, _ := json.Marshal(id) // an array cannot fail
	return numbers
}

// isNullObject reports whether a value is an sql.Null type as encoding/json writes it.
func isNullObject(text []byte, t reflect.Type) bool {
	if text[0] != '{' {
		return false
	}
	return !isObject(Nullable(t)) || hasKey(partsOf(text), "Valid")
}

func hasKey(parts []part, key string) bool {
	return slices.ContainsFunc(parts, func(p part) bool { return strings.EqualFold(p.key, key) })
}

func (r *JSONReader) mendObject(text []byte, members []JSONMember) []byte {
	var parts []part // of the object, once they are needed
	return splice(text, func(p *part) {
		i := slices.IndexFunc(members, func(m JSONMember) bool { return m.Key == p.key })
		if i < 0 {
			i = slices.IndexFunc(members, func(m JSONMember) bool { return strings.EqualFold(m.Key, p.key) })
		}
		if i < 0 {
			i = slices.IndexFunc(members, func(m JSONMember) bool { return m.Alias != "" && m.Alias == p.key })
			if i >= 0 && parts == nil {
				parts = partsOf(text)
			}
			if i < 0 || hasKey(parts, members[i].Key) {
				return
			}
			// Spaces keep the later bytes in their places, for errors.
			padding := strings.Repeat(" ", max(0, len(p.key)-len(members[i].Key)))
			p.head = []byte(`"` + members[i].Key + `"` + padding + ":")
		}
		p.value = r.mend(p.value, members[i].Type)
	})
}

// A part is a member of an object, or an element of an array.
type part struct {
	key         string
	head, value []byte // the head is the key in quotes, up to the value
	from, to    int    // where both are in the text
}

// partsOf divides a valid object or array.
func partsOf(text []byte) (parts []part) {
	d := json.NewDecoder(bytes.NewReader(text))
	_, _ = d.Token() // the text is valid, so nothing fails here
	for d.More() {
		var p part
		before := int(d.InputOffset())
		if text[0] == '{' {
			key, _ := d.Token()
			p.key, _ = key.(string)
		}
		var value json.RawMessage
		_ = d.Decode(&value)
		p.to = int(d.InputOffset())
		start := p.to - len(value)
		p.from = start
		if text[0] == '{' {
			p.from = before + bytes.IndexByte(text[before:], '"')
		}
		p.head, p.value = text[p.from:start], text[start:p.to]
		parts = append(parts, p)
	}
	return parts
}

// splice returns a valid object or array with the heads and values that change has left in its parts.
func splice(text []byte, change func(*part)) (out []byte) {
	done := 0
	for _, p := range partsOf(text) {
		change(&p)
		out = append(out, text[done:p.from]...)
		out = append(append(out, p.head...), p.value...)
		done = p.to
	}
	return append(out, text[done:]...)
}
