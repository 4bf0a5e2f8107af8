package postgres

import (
	"cmp"
	"database/sql/driver"
	"encoding"
	"reflect"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/tuple"
)

// NewKey implements stream.KeyedSink for an upsert.
//
// The senders know no types of columns, and a replay must not depend on these. So the bytes leave out
// what a column may ignore. Keys that differ only in that share a task, which harms no order.
func (s typedSink[T]) NewKey() func(dst []byte, v T) []byte {
	c, place := &s.config, new(T)
	row := values{place: reflect.ValueOf(place).Elem()}
	if len(c.Key) == 0 || row.derive(c) != nil || c.normalize() != nil { // Verify reports these
		return nil
	}
	var fields []reflect.Value
	for _, name := range c.Key {
		fields = append(fields, row.columns[c.column(name)])
	}
	return sink.SteadyKey(func(dst []byte, v T) []byte {
		*place = v
		for _, f := range fields {
			dst = append(appendKey(dst, f), ',')
		}
		return dst
	})
}

// TupleKeys implements bridge.KeyedSink for an upsert of Bolt. Its keys leave out what those of NewKey do.
func (s *core) TupleKeys() bridge.NewKey {
	c := s.Config
	if len(c.Key) == 0 || c.normalize() != nil { // Verify reports that
		return nil
	}
	return func(fields *tuple.Fields) func([]byte, tuple.Tuple) []byte {
		var at []int
		for _, name := range c.Key {
			col := c.Columns[c.column(name)]
			at = append(at, fields.Index(cmp.Or(col.Field, col.Name)))
		}
		return func(dst []byte, t tuple.Tuple) []byte {
			for _, i := range at {
				dst = append(appendEncodedKey(dst, t.Raw(i)), ',')
			}
			return dst
		}
	}
}

// appendEncodedKey is appendKey for a field of a tuple. It is nil if the tuple lacks it, which the sink's task reports.
func appendEncodedKey(dst, field []byte) []byte {
	if field == nil {
		return dst
	}
	if text, ok := wire.Content(field); ok {
		return appendFolded(dst, text)
	}
	var short [24]byte
	switch n, negative, ok := wire.Integer(field); {
	case !ok:
		return dst
	case negative:
		return appendFolded(dst, strconv.AppendInt(short[:0], int64(n), 10))
	default:
		return appendFolded(dst, strconv.AppendUint(short[:0], n, 10))
	}
}

// appendKey appends a field of a key. It leaves out times, durations and floats, which a column may
// round or cut to a date, and all that is made of parts.
func appendKey(dst []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Invalid:
		return dst
	case reflect.Interface, reflect.Pointer:
		return appendKey(dst, v.Elem())
	}
	switch x := methodsOf(v).(type) {
	case driver.Valuer:
		y, err := x.Value()
		if _, again := y.(driver.Valuer); again || err != nil {
			return dst
		}
		return appendKey(dst, reflect.ValueOf(y))
	case interface{ UnixNano() int64 }, time.Duration, *time.Duration:
		return dst
	case encoding.TextMarshaler:
		text, _ := x.MarshalText() // the sink's task reports an error
		return appendFolded(dst, text)
	}
	var short [64]byte
	switch {
	case v.Kind() == reflect.String:
		return appendFolded(dst, append(short[:0], v.String()...))
	case v.CanInt():
		return appendFolded(dst, strconv.AppendInt(short[:0], v.Int(), 10))
	case v.CanUint():
		return appendFolded(dst, strconv.AppendUint(short[:0], v.Uint(), 10))
	case isBytes(v) && (v.Kind() == reflect.Slice || v.CanAddr()):
		return appendFolded(dst, v.Bytes())
	}
	return dst
}

// appendFolded appends a text without case, spaces, punctuation and zeros. By these the spellings of
// one citext, char(n), uuid or number differ.
func appendFolded(dst, text []byte) []byte {
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError:
			dst = append(dst, text[0])
		case r != '0' && r != '+' && !unicode.IsSpace(r) && !unicode.IsPunct(r):
			dst = utf8.AppendRune(dst, unicode.ToLower(unicode.ToUpper(r)))
		}
		text = text[n:]
	}
	return dst
}
