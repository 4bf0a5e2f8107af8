package row

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// This file finds the parts of a document that encoding/json accepts without keeping them.

// A jsonShape is what a type asks of a JSON value. The nil shape is that of a value which is not read.
type jsonShape struct {
	t       reflect.Type
	notNull bool
	element *jsonShape  // of an array or an object, unless the type is a struct
	fields  []jsonField // of a struct
	isArray bool        // of a fixed length
}

type jsonField struct {
	JSONMember
	Spelling
	shape *jsonShape
	omits bool
	// inText is set for a number or a boolean with the tag option string, for which "null" is null too.
	inText bool
}

// RefusesJSONNull reports whether a type needs a value, and has no method that decides on null itself.
func RefusesJSONNull(t reflect.Type) bool {
	switch kind := KindOf(t); {
	case !NeedsValue(t):
		return false
	case kind == Time || kind == Decimal:
		return !Overrides(t, jsonReaders[0])
	}
	return t.Kind() == reflect.Struct || !Has(t, jsonReaders[0])
}

// SpellingInJSON prepares the key of a member for Misspelt.
func SpellingInJSON(m JSONMember) Spelling {
	return SpellingOf(m.Key, Omits(m.Tag.Get("json")), NeedsValue(Pointee(m.Type)))
}

func jsonShapeOf(t reflect.Type, known map[reflect.Type]*jsonShape) *jsonShape {
	if s := known[t]; s != nil || Pointee(t) == reflect.TypeFor[json.RawMessage]() {
		return s
	}
	s := &jsonShape{t: t, notNull: RefusesJSONNull(t)}
	known[t] = s
	switch t = Pointee(t); {
	case KindOf(t) == Any:
		s.element = s
	case Has(t, jsonReaders...) || KindOf(t) == Null:
		s.element = jsonShapeOf(reflect.TypeFor[any](), known)
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map:
		s.isArray = t.Kind() == reflect.Array
		s.element = jsonShapeOf(t.Elem(), known)
	case KindOf(t) == Struct:
		for _, m := range JSONMembers(t) {
			tag, shape := m.Tag.Get("json"), jsonShapeOf(m.Type, known)
			inText := RefusesJSONNull(m.Type) && slices.Contains(strings.Split(tag, ",")[1:], "string")
			s.fields = append(s.fields, jsonField{m, SpellingInJSON(m), shape, Omits(tag), inText})
		}
	}
	return s
}

// Check returns why the type would not keep a valid document: a null for a number, a misspelt name, an array of
// another length, or text that is not Unicode.
func (r *JSONReader) Check(text []byte) error {
	w := jsonWalk{text: text}
	return w.value(r.shape)
}

// ErrNoField is the cause of a record that has fields, none of which the type has.
var ErrNoField = errors.New("the record matches no field")

// CheckRecord is Check for a whole record, which must also match a field.
func (r *JSONReader) CheckRecord(text []byte) error {
	w := jsonWalk{text: text}
	if err := w.value(r.shape); err != nil || w.matched || w.unread == nil || r.shape.fields == nil {
		return err
	}
	var keys []string
	for _, f := range r.shape.fields {
		keys = append(keys, f.Key)
	}
	return fmt.Errorf("%w of %v: it has %.60q, and the type has %.60q",
		ErrNoField, r.of, w.unread, keys[:min(len(keys), 20)])
}

// A jsonWalk reads a valid text from front to back.
type jsonWalk struct {
	text    []byte
	at      int
	matched bool   // a key was that of a field
	unread  []byte // the first key of a struct that was not
}

// A jsonPathError is an error within a field or an element.
type jsonPathError struct {
	path  string
	cause error
}

func (e *jsonPathError) Error() string {
	return fmt.Sprintf("field %.200s: %v", strings.TrimPrefix(e.path, "."), e.cause)
}

func within(step string, err error) error {
	if inner, ok := err.(*jsonPathError); ok {
		return &jsonPathError{step + inner.path, inner.cause}
	}
	return &jsonPathError{step, err}
}

// next returns the next byte that is neither white space nor a separator.
func (w *jsonWalk) next() byte {
	for c := w.text[w.at]; c <= ' ' || c == ',' || c == ':'; c = w.text[w.at] {
		w.at++
	}
	return w.text[w.at]
}

func (w *jsonWalk) value(s *jsonShape) error {
	switch c := w.next(); {
	case c == '"':
		_, err := w.quoted(s)
		return err
	case c == '{' && s != nil && s.fields != nil:
		return w.object(s)
	case c == '{' || c == '[':
		return w.elements(s, c == '{')
	case c == 'n' && s != nil && s.notNull:
		return NullError(s.t)
	}
	for w.at < len(w.text) && w.text[w.at] != ',' && w.text[w.at] != ']' && w.text[w.at] != '}' {
		w.at++
	}
	return nil
}

var errNotUnicode = errors.New("the text is not UTF-8, or has half a surrogate pair: " +
	"convert the input to UTF-8, or read the field into a json.RawMessage")

// quoted returns the next string with its quotes.
func (w *jsonWalk) quoted(s *jsonShape) ([]byte, error) {
	start := w.at
	for w.at++; w.text[w.at] != '"'; w.at++ {
		if w.text[w.at] == '\\' {
			w.at++
		}
	}
	w.at++
	text := w.text[start:w.at]
	if s != nil && (!utf8.Valid(text) || hasHalfPair(text)) {
		return nil, errNotUnicode
	}
	return text, nil
}

// elements reads an array, or an object whose values all have one shape.
func (w *jsonWalk) elements(s *jsonShape, keyed bool) error {
	var element *jsonShape
	if s != nil {
		element = s.element
	}
	n := 0
	for w.at++; w.next() != ']' && w.next() != '}'; n++ {
		if keyed {
			if _, err := w.quoted(s); err != nil {
				return err
			}
		}
		if err := w.value(element); err != nil {
			return within(fmt.Sprintf("[%d]", n), err) // the key of a map is data
		}
	}
	w.at++
	if s != nil && s.isArray && n != Pointee(s.t).Len() {
		return fmt.Errorf("it has %d elements, which do not fit %v: make the field a slice", n, s.t)
	}
	return nil
}

func (w *jsonWalk) object(s *jsonShape) error {
	var seenRoom [64]bool
	seen := append(seenRoom[:0], make([]bool, len(s.fields))...)
	type suspect struct {
		field int
		key   []byte
	}
	var suspects []suspect
	for w.at++; w.next() != '}'; {
		quoted, err := w.quoted(s)
		if err != nil {
			return err
		}
		key := unquote(quoted)
		k := s.index(unsafe.String(unsafe.SliceData(key), len(key)))
		if k >= 0 {
			seen[k], w.matched = true, true
			if err := w.field(&s.fields[k]); err != nil {
				return err
			}
			continue
		}
		if w.unread == nil {
			w.unread = key
		}
		letters := LettersOf(key)
		for k := range s.fields {
			if !seen[k] && s.fields[k].Misspelt(key, letters) {
				suspects = append(suspects, suspect{k, key})
			}
		}
		_ = w.value(nil) // nothing is refused in what is not read
	}
	w.at++
	for _, x := range suspects {
		if f := &s.fields[x.field]; !seen[x.field] {
			return fmt.Errorf("the record lacks %q, and has %q: give the field %s the tag `json:%[2]q`, "+
				"or add a field with that tag if the two differ", f.Key, x.key, f.Path)
		}
	}
	return nil
}

func (w *jsonWalk) field(f *jsonField) error {
	shape := f.shape
	if f.omits && w.next() == 'n' {
		shape = nil
	}
	if f.inText && !f.omits && w.next() == '"' && bytes.HasPrefix(w.text[w.at:], []byte(`"null"`)) {
		return within("."+f.Key, NullError(f.Type))
	}
	if err := w.value(shape); err != nil {
		return within("."+f.Key, err)
	}
	return nil
}

// index returns the index of the field that takes a key, or -1.
func (s *jsonShape) index(key string) int {
	for k := range s.fields {
		if s.fields[k].Key == key {
			return k
		}
	}
	return slices.IndexFunc(s.fields, func(f jsonField) bool {
		return strings.EqualFold(f.Key, key) || f.Alias != "" && f.Alias == key
	})
}

func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // it is valid
	return []byte(text)
}

// hasHalfPair reports whether a valid text escapes one half of a surrogate pair.
func hasHalfPair(text []byte) bool {
	for high := false; ; text = text[1:] {
		before, rest, found := bytes.Cut(text, []byte{'\\'})
		surrogate := found && rest[0] == 'u' && rest[1]|' ' == 'd' && rest[2] >= '8'
		low := surrogate && rest[2]|' ' >= 'c'
		if high != low || high && len(before) != len("d83d") {
			return true
		}
		if text, high = rest, surrogate && !low; !found {
			return false
		}
	}
}
