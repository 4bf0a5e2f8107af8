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

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/connector/sink"
)

// NewKey implements stream.KeyedSink for an upsert.
//
// The senders know no types of columns, and a replay must not depend on these. So the bytes leave out
// what a column may ignore. Keys that differ only in that share a task, which harms no order.
func (s typedSink[T]) NewKey() func(dst []byte, v T) []byte {
	place := new(T)
	c := core{Config: s.config}
	if len(c.Key) == 0 || c.readFrom(place) != nil || c.normalize() != nil { // Verify reports these
		return nil
	}
	var columns []int
	for _, name := range c.Key {
		columns = append(columns, c.column(name))
	}
	key := func(dst []byte, v T) []byte {
		*place = v
		for _, i := range columns {
			dst = append(c.appendColumn(dst, i), ',')
		}
		return dst
	}
	if c.typed == nil { // no user code makes the key of a tuple
		return key
	}
	return sink.SteadyKey(key)
}

// appendColumn appends the key of one column of the value in place.
func (s *core) appendColumn(dst []byte, i int) []byte {
	if s.typed != nil {
		return appendKey(dst, s.typed.columns[i])
	}
	t, col := *s.fields.place, &s.Columns[i]
	return appendEncodedKey(dst, t.Raw(t.Fields().Index(cmp.Or(col.Field, col.Name))))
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
