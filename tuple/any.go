package tuple

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/codec/wire"
)

// Values appends values by their types: the integers, floats, string, []byte, bool, nil and time.Time as the
// methods of those names do, anything else as Any does. []byte is written as Bytes writes it, a string.
func (r *Row) Values(values ...any) *Row {
	for _, v := range values {
		r.Any(v)
	}
	return r
}

// Any appends a value of any type that msgpack has a form for: the types that Values lists, and arrays, maps, structs and
// pointers to them, nested as deep as MaxDepth and of at most 2^18 parts. A value that holds itself is refused.
//
// A map is written in the order of its encoded keys, wherever it is nested. A Value is written as its field is, a
// Tuple as the array of its fields, and an error with unexported fields as its text. Any other value is refused if a
// part of it would be lost, such as an unexported field without the tag `msgpack:"-"`.
func (r *Row) Any(v any) *Row {
	switch v := v.(type) {
	case nil:
		return r.Nil()
	case string:
		return r.String(v)
	case []byte:
		return r.Bytes(v)
	case int:
		return r.Int(int64(v))
	case int64:
		return r.Int(v)
	case int32, int16, int8, time.Duration:
		return r.Int(reflect.ValueOf(v).Int())
	case uint64:
		return r.Uint(v)
	case uint, uint32, uint16, uint8:
		return r.Uint(reflect.ValueOf(v).Uint())
	case float64:
		return r.Float(v)
	case float32:
		return r.Float(float64(v))
	case bool:
		return r.Bool(v)
	case time.Time:
		return r.Time(v)
	}
	strict := !r.guard.Lender.Lenient || r.guard.Lender == loan.Nobody
	if strict && r.whole(v) {
		return r
	}
	if r.begin() {
		start := len(r.buf)
		buf, err := appendAny(r.buf, v)
		if err != nil && strict { // a part may write itself by a method of its pointer, as big.Int does
			buf, err = appendAny(r.buf, addressOf(v))
		}
		if err == nil && strict {
			err = lost(reflect.ValueOf(v))
		}
		if err != nil {
			buf = append(buf[:start], wire.Nil)
			r.fail(fmt.Errorf("%w: %T for field %s: %w", ErrEncode, v, r.fields.name(r.n-1), err))
		}
		r.buf = buf
		r.fits()
	}
	return r
}

// addressOf returns a pointer to a copy of v.
func addressOf(v any) any {
	p := reflect.New(reflect.TypeOf(v))
	p.Elem().Set(reflect.ValueOf(v))
	return p.Interface()
}

// whole appends a value whose content msgpack cannot reach, if it has another form. It reports whether it has.
func (r *Row) whole(v any) bool {
	switch v := v.(type) {
	case Value:
		r.Raw(v.Raw())
	case Tuple:
		r.Raw(v.Encoded())
	case error:
		value := reflect.ValueOf(v)
		if value.Kind() == reflect.Pointer && value.IsNil() {
			r.Nil()
			return true
		}
		if l := lossOf(value.Type()); l.err == nil && !l.dynamic {
			return false
		}
		r.String(v.Error())
	default:
		return false
	}
	return true
}

// Any returns a field as a Go value: nil, bool, int64 (uint64 above its range), float64, string, []byte for
// binary, time.Time in UTC, []any, or map[string]any. A map whose keys are not all strings, or an extension
// other than a timestamp, is an error. The result shares nothing with the frame.
func (t Tuple) Any(i int) any {
	v := t.field(i)
	if v == nil {
		return nil
	}
	var x any
	v, err := plainValue(v)
	if err == nil {
		x, _, err = goValue(v)
	}
	if err != nil {
		t.c.note(fmt.Errorf("tuple: field %s: %w", t.c.origin.Fields.name(i), err))
		return nil
	}
	return x
}

// Decode decodes a field into what ptr points to: a struct, a map, a slice and so on. It reads a value of a spout or a
// bolt as github.com/vmihailenco/msgpack does. In a task it reads one of a typed step as another step would. Its error
// also stays with the tuple.
func (t Tuple) Decode(i int, ptr any) (err error) {
	v := t.Raw(i)
	if v == nil {
		return t.Err()
	}
	defer func() {
		// The library calls methods of ptr's type, and reflects upon it.
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			err = fmt.Errorf("tuple: decode field %s into %T: %w", t.c.origin.Fields.name(i), ptr, err)
			t.c.note(err)
		}
	}()
	var typed loan.TypedReader
	if l := t.c.loans.lender; l != nil && l.Typed != nil {
		typed = l.Typed(ptr)
	}
	if typed == nil {
		return unpack(v, ptr, false)
	}
	if t.c.step() != "" {
		// Package msgpack fits more values to another type than their own, but would lose a renamed field.
		if err := typed.Read(v, ptr); err == nil || typed.Renamed(v) {
			return err
		}
		return unpack(v, ptr, false)
	}
	// A bolt may have passed on the value of a step.
	err = unpack(v, ptr, typed.Renamed(v))
	if err != nil && typed.Read(v, ptr) == nil {
		return nil
	}
	return err
}

// unpack decodes v by package msgpack. If strict, a field that a struct lacks is an error.
func unpack(v []byte, ptr any, strict bool) error {
	v, err := plainValue(v)
	if err != nil {
		return err
	}
	d := msgpack.NewDecoder(bytes.NewReader(v))
	d.DisallowUnknownFields(strict)
	return d.Decode(ptr)
}

// plainValue returns the value that v begins with, without the extensions that typed steps write.
func plainValue(v []byte) (plain []byte, err error) {
	end, _ := wire.Skip(v, 0, MaxDepth)
	if plain = wire.Plain(v[:end]); len(plain) != end {
		_, err = wire.Skip(plain, 0, MaxDepth+wire.MaxDynamic)
	}
	return plain, err
}

// goValue returns the value that v begins with, and what follows it. v's structure has been checked, so depth
// and lengths are bounded.
func goValue(v []byte) (x any, rest []byte, err error) {
	head, size, count := 0, 0, 0
	if w := int(wire.Width[v[0]]); w != 0 {
		size = w
	} else {
		h, s, n := wire.Measure(v)
		head, size, count = h, int(s), int(n)
	}
	self, rest := v[:head+size], v[head+size:]
	switch c := v[0]; {
	case wire.IsArray(c):
		list := make([]any, count)
		for i := range list {
			if list[i], rest, err = goValue(rest); err != nil {
				return nil, nil, err
			}
		}
		return list, rest, nil
	case wire.IsMap(c):
		m := make(map[string]any, count/2)
		for range count / 2 {
			var key any
			if key, rest, err = goValue(rest); err != nil {
				return nil, nil, err
			}
			name, ok := key.(string)
			if !ok {
				return nil, nil, fmt.Errorf("a map has a key of type %T: want strings, or use Decode", key)
			}
			if m[name], rest, err = goValue(rest); err != nil {
				return nil, nil, err
			}
		}
		return m, rest, nil
	}
	if b, ok := wire.Content(self); ok {
		if wire.IsBinary(v[0]) {
			return bytes.Clone(b), rest, nil
		}
		return string(b), rest, nil
	}
	if x, ok := wire.Scalar(self); ok {
		return x, rest, nil
	}
	return nil, nil, errors.New("an extension that is no timestamp")
}

// appendAny appends v as the msgpack library writes it, maps sorted. On error it returns dst, perhaps with more
// behind it.
func appendAny(dst []byte, v any) (out []byte, err error) {
	start := len(dst)
	w := partWriter{buf: dst}
	defer func() {
		// The library calls methods of v's type, and reflects upon it.
		if p := recover(); p != nil {
			out, err = dst, fmt.Errorf("panic: %v", p)
		}
	}()
	enc := msgpack.NewEncoder(&w)
	enc.UseCompactInts(true)
	if err := enc.Encode(v); err != nil {
		return dst, err
	}
	// An emitted value must be readable, and a method of v's type may have written anything.
	switch end, err := wire.Skip(w.buf, start, MaxDepth-1); {
	case err != nil:
		return dst, err
	case end != len(w.buf):
		return dst, ErrMalformed
	}
	canonical(w.buf[start:])
	return w.buf, nil
}

// partWriter appends to buf. It refuses more than maxParts writes: a value that holds itself would otherwise
// recurse until the stack is full, which nothing can recover from.
type partWriter struct {
	buf   []byte
	parts int
}

const maxParts = 1 << 18

var errParts = errors.New("too many parts, or it holds itself")

func (w *partWriter) Write(b []byte) (int, error) {
	if w.parts++; w.parts > maxParts {
		return 0, errParts
	}
	w.buf = append(w.buf, b...)
	return len(b), nil
}

func (w *partWriter) WriteByte(c byte) error {
	if w.parts++; w.parts > maxParts {
		return errParts
	}
	w.buf = append(w.buf, c)
	return nil
}

// canonical gives v, whose structure has been checked, the one form that its value has: the entries of each map in the
// order of their encoded keys, and every NaN alike. It returns v's length. The library writes most maps in Go's random
// order; a replay could not repeat that, and the channel's checksum would call the operator nondeterministic.
func canonical(v []byte) int {
	if w := int(wire.Width[v[0]]); w != 0 {
		switch v[0] {
		case wire.Float64:
			if x := math.Float64frombits(binary.BigEndian.Uint64(v[1:])); x != x {
				binary.BigEndian.PutUint64(v[1:], math.Float64bits(math.NaN()))
			}
		case wire.Float32:
			if x := math.Float32frombits(binary.BigEndian.Uint32(v[1:])); x != x {
				binary.BigEndian.PutUint32(v[1:], math.Float32bits(float32(math.NaN())))
			}
		}
		return w
	}
	head, size, count := wire.Measure(v)
	end := head + int(size)
	if !wire.IsMap(v[0]) {
		for range count {
			end += canonical(v[end:])
		}
		return end
	}
	type entry struct{ key, whole []byte }
	entries := make([]entry, count/2)
	for i := range entries {
		key := canonical(v[end:])
		whole := key + canonical(v[end+key:])
		entries[i] = entry{v[end : end+key], v[end : end+whole]}
		end += whole
	}
	byKey := func(a, b entry) int { return bytes.Compare(a.key, b.key) }
	if !slices.IsSortedFunc(entries, byKey) {
		slices.SortStableFunc(entries, byKey)
		sorted := make([]byte, 0, end-head)
		for _, e := range entries {
			sorted = append(sorted, e.whole...)
		}
		copy(v[head:end], sorted)
	}
	return end
}
