package follow

import (
	"bytes"
	"database/sql"
	"encoding"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/internal/row"
)

// A decoder sets a zero value from the text of a column, which is nil for NULL. It keeps no part of the text.
type decoder func(to unsafe.Pointer, text []byte) error

var errNull = errors.New("it is NULL")

func newDecoder(t reflect.Type, c column) decoder {
	if !c.json() {
		t = row.StandsFor(t)
	}
	if row.KindOf(t) == row.Null && !ofDriver(row.Nullable(t)) {
		return nullable(t, c)
	}
	if row.Has(t, row.SQLReader) {
		return scanner(t, c)
	}
	decode, null := valueDecoder(t, c), errNull
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		null = nil
	}
	return func(to unsafe.Pointer, text []byte) error {
		if text == nil {
			return null
		}
		return decode(to, text)
	}
}

// ofDriver reports whether package sql converts the values of a driver to a type.
func ofDriver(t reflect.Type) bool {
	kind := row.KindOf(t)
	return row.Bool <= kind && kind <= row.Bytes || kind == row.Any || t == row.TimeType
}

// nullable returns the decoder of an sql.Null type.
func nullable(t reflect.Type, c column) decoder {
	decode, needsValue := newDecoder(row.Nullable(t), c), c.refusesNull(row.Nullable(t))
	return func(to unsafe.Pointer, text []byte) error {
		if text == nil || needsValue && isJSONNull(text) {
			return nil
		}
		held := row.Fill(reflect.NewAt(t, to).Elem())
		return decode(unsafe.Pointer(held.UnsafeAddr()), text)
	}
}

func (c column) is(oids ...uint32) bool {
	for _, oid := range oids {
		if c.Base == oid {
			return !c.Array
		}
	}
	return false
}

func (c column) integer() bool { return c.is(pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID) }
func (c column) json() bool    { return c.is(pgtype.JSONOID, pgtype.JSONBOID) }
func (c column) time() bool {
	return c.is(pgtype.TimestamptzOID, pgtype.TimestampOID, pgtype.DateOID)
}

// bytes returns a copy of a value, which is never nil.
func (c column) bytes(text []byte) ([]byte, error) {
	if c.is(pgtype.ByteaOID) {
		return hex.AppendDecode([]byte{}, bytes.TrimPrefix(text, []byte(`\x`)))
	}
	return append([]byte{}, text...), nil
}

func view(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

// by returns the decoder of a function.
func by[T any](parse func([]byte) (T, error)) decoder {
	return func(to unsafe.Pointer, text []byte) (err error) {
		*(*T)(to), err = parse(text)
		return err
	}
}

// valueDecoder returns the decoder of values that are not NULL.
func valueDecoder(t reflect.Type, c column) decoder {
	kind, zero := t.Kind(), reflect.Zero(t)
	binary := kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8
	at := func(to unsafe.Pointer) any { return reflect.NewAt(t, to).Interface() }
	switch {
	case kind == reflect.Pointer:
		decode, needsValue := newDecoder(t.Elem(), c), c.refusesNull(t.Elem())
		return func(to unsafe.Pointer, text []byte) error {
			if needsValue && isJSONNull(text) {
				return nil
			}
			*(*unsafe.Pointer)(to) = reflect.New(t.Elem()).UnsafePointer()
			return decode(*(*unsafe.Pointer)(to), text)
		}
	case c.json() && kind != reflect.String && !binary:
		return document(t, c)
	case c.time() && row.KindOf(t) == row.Time && (row.IsValue(t) || !row.Overrides(t, row.TextReader)):
		return by(parseTime)
	case c.is(pgtype.IntervalOID) && kind == reflect.Int64:
		return by(parseInterval)
	case row.Has(t, row.TextReader) && !(c.integer() && (zero.CanInt() || zero.CanUint())):
		return func(to unsafe.Pointer, text []byte) error {
			b, err := c.bytes(text)
			return errors.Join(err, at(to).(encoding.TextUnmarshaler).UnmarshalText(b))
		}
	case kind == reflect.String && !c.is(pgtype.ByteaOID):
		return by(func(text []byte) (string, error) { return string(text), nil })
	case kind == reflect.String:
		return by(func(text []byte) (string, error) { b, err := c.bytes(text); return view(b), err })
	case kind == reflect.Bool:
		return by(func(text []byte) (bool, error) { return strconv.ParseBool(view(text)) })
	case kind == reflect.Float64:
		return by(func(text []byte) (float64, error) { return strconv.ParseFloat(view(text), 64) })
	case kind == reflect.Float32:
		return by(func(text []byte) (float32, error) {
			f, err := strconv.ParseFloat(view(text), 32)
			return float32(f), err
		})
	case (zero.CanInt() || zero.CanUint()) && !c.is(pgtype.BitOID, pgtype.VarbitOID):
		return integer(t.Bits(), zero.CanInt(), c.is(pgtype.NumericOID))
	case t == reflect.TypeFor[net.HardwareAddr]():
		return by(func(text []byte) (net.HardwareAddr, error) { return net.ParseMAC(string(text)) })
	case binary && c.is(pgtype.UUIDOID):
		return by(func(text []byte) ([]byte, error) { return hex.DecodeString(strings.ReplaceAll(view(text), "-", "")) })
	case binary && !c.Array:
		return by(c.bytes)
	case kind == reflect.Array && t.Elem().Kind() == reflect.Uint8 && !c.Array:
		decode := valueDecoder(reflect.TypeFor[[]byte](), c)
		return func(to unsafe.Pointer, text []byte) error {
			var b []byte
			if err := decode(unsafe.Pointer(&b), text); err != nil || len(b) != t.Len() {
				return errors.Join(err, fmt.Errorf("it has %d bytes", len(b)))
			}
			copy(unsafe.Slice((*byte)(to), len(b)), b)
			return nil
		}
	case c.Array && (kind == reflect.Slice || kind == reflect.Array) && c.Base != pgtype.BoxOID: // no comma parts boxes
		return array(t, c)
	case c.Textual && !c.Array && kind != reflect.Interface: // as the sink writes it
		return document(t, c)
	}
	library := pgtype.NewMap()
	return func(to unsafe.Pointer, text []byte) error {
		return library.Scan(c.Base, pgtype.TextFormatCode, bytes.Clone(text), at(to))
	}
}

// document returns the decoder of JSON.
func document(t reflect.Type, c column) decoder {
	reader := row.ReadInJSON(t)
	return func(to unsafe.Pointer, text []byte) error {
		err := reader.Unmarshal(text, reflect.NewAt(t, to).Elem())
		if err != nil || c.lenient {
			return err
		}
		return reader.Check(text)
	}
}

// refusesNull reports whether a type cannot take the document null of a column. A pointer to it then stays nil.
func (c column) refusesNull(t reflect.Type) bool {
	return c.json() && !c.lenient && row.RefusesJSONNull(t)
}

func isJSONNull(text []byte) bool { return string(bytes.TrimSpace(text)) == "null" }

func integer(bits int, signed, numeric bool) decoder {
	return func(to unsafe.Pointer, text []byte) (err error) {
		if numeric {
			text = row.WithoutZeros(text)
		}
		var n uint64
		if signed {
			var i int64
			i, err = strconv.ParseInt(view(text), 10, bits)
			n = uint64(i)
		} else {
			n, err = strconv.ParseUint(view(text), 10, bits)
		}
		switch bits {
		case 8:
			*(*uint8)(to) = uint8(n)
		case 16:
			*(*uint16)(to) = uint16(n)
		case 32:
			*(*uint32)(to) = uint32(n)
		default:
			*(*uint64)(to) = n
		}
		return err
	}
}

// scanner gives an sql.Scanner the values that a driver would.
func scanner(t reflect.Type, c column) decoder {
	return func(to unsafe.Pointer, text []byte) (err error) {
		var v any
		switch {
		case text == nil:
		case c.integer():
			v, err = strconv.ParseInt(view(text), 10, 64)
		case c.is(pgtype.Float4OID, pgtype.Float8OID):
			v, err = strconv.ParseFloat(view(text), 64)
		case c.is(pgtype.BoolOID):
			v, err = strconv.ParseBool(view(text))
		case c.is(pgtype.ByteaOID) || c.json():
			v, err = c.bytes(text)
		case c.time() && !bytes.HasSuffix(text, []byte("infinity")):
			v, err = parseTime(text)
		default:
			v = string(text)
		}
		if err != nil {
			return err
		}
		return reflect.NewAt(t, to).Interface().(sql.Scanner).Scan(v)
	}
}

// array decodes into slices or arrays, one within the other for each dimension.
func array(t reflect.Type, c column) decoder {
	c.Array = false
	library, decoders := pgtype.NewMap(), map[reflect.Type]decoder{}
	var fill func(v reflect.Value, dims []pgtype.ArrayDimension, texts []*string) error
	fill = func(v reflect.Value, dims []pgtype.ArrayDimension, texts []*string) error {
		if len(dims) == 0 {
			if decoders[v.Type()] == nil {
				decoders[v.Type()] = newDecoder(v.Type(), c)
			}
			var text []byte
			if texts[0] != nil {
				text = append([]byte{}, *texts[0]...)
			}
			return decoders[v.Type()](v.Addr().UnsafePointer(), text)
		}
		n := int(dims[0].Length)
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		} else if v.Kind() != reflect.Array || v.Len() != n {
			return fmt.Errorf("%v cannot take a dimension of %d elements", v.Type(), n)
		}
		for i := range n {
			if err := fill(v.Index(i), dims[1:], texts[i*len(texts)/n:(i+1)*len(texts)/n]); err != nil {
				return fmt.Errorf("element %d: %w", i+1, err)
			}
		}
		return nil
	}
	return func(to unsafe.Pointer, text []byte) error {
		var a pgtype.Array[*string]
		if err := library.Scan(pgtype.TextArrayOID, pgtype.TextFormatCode, text, &a); err != nil {
			return err
		}
		if len(a.Dims) == 0 {
			a.Dims = make([]pgtype.ArrayDimension, 1)
		}
		return fill(reflect.NewAt(t, to).Elem(), a.Dims, a.Elements)
	}
}

// parseTime reads a date or a timestamp in the style ISO and the zone UTC.
func parseTime(text []byte) (time.Time, error) {
	text, before := bytes.CutSuffix(text, []byte(" BC"))
	var n [7]int // from the year to the fraction
	part, scale := 0, int(time.Second)
	for _, b := range bytes.TrimSuffix(text, []byte("+00")) {
		switch {
		case '0' <= b && b <= '9':
			if n[part] = n[part]*10 + int(b-'0'); part == 6 {
				scale /= 10
			}
		case part < 6 && b == "-- ::."[part]:
			part++
		default:
			return time.Time{}, fmt.Errorf("%s is no time.Time", text)
		}
	}
	if before {
		n[0] = 1 - n[0]
	}
	return time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], n[6]*scale, time.UTC), nil
}

func parseInterval(text []byte) (time.Duration, error) {
	var v pgtype.Interval
	err := v.Scan(string(text))
	if err == nil && (v.Months != 0 || math.Abs(float64(v.Days)*864e8+float64(v.Microseconds)) > math.MaxInt64/1000) {
		err = fmt.Errorf("%s is no time.Duration", text)
	}
	return time.Duration(v.Days)*24*time.Hour + time.Duration(v.Microseconds)*time.Microsecond, err
}

// typeText differs for types that take a column differently, as far as reflection can tell.
func typeText(t reflect.Type, depth int) string {
	text := t.String() + " " + t.Kind().String()
	switch kind := t.Kind(); {
	case depth > 6 || t == row.TimeType:
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array || kind == reflect.Map:
		text += " " + typeText(t.Elem(), depth+1)
	case kind == reflect.Struct:
		for f := range t.Fields() {
			if f.IsExported() || f.Anonymous {
				text += fmt.Sprintf(" {%s %s %s}", f.Name, f.Tag.Get("json"), typeText(f.Type, depth+1))
			}
		}
	}
	return text
}
