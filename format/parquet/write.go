package parquet

import (
	"bytes"
	"cmp"
	"context"
	"encoding"
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored"
)

// An encoder writes values in the row form. It refuses here all that Pack could not write: then the value is gone.
type encoder struct {
	rowFile
	header []byte
	write  writer
	text   []byte // of the value at hand
	lost   error  // why the type is refused
}

// A writer appends a value, which is addressable.
type writer func(dst []byte, v reflect.Value) ([]byte, error)

func newEncoder(t reflect.Type, o options) (*encoder, error) {
	e, root := new(encoder), new(node)
	f, err := describe(t, true)
	if err == nil {
		e.write, err = e.plan(f, root)
	}
	if err != nil {
		return nil, fmt.Errorf("%v cannot be written as Parquet: %w", t, err)
	}
	e.lost = row.Lost(t, "written as Parquet", lostFields(t, true))
	e.header = header{o, root}.append(nil)
	return e, o.check()
}

// AppendHeader implements format.FileEncoder.
func (e *encoder) AppendHeader(dst []byte) []byte { return append(dst, e.header...) }

func (e *encoder) append(ctx context.Context, dst []byte, v reflect.Value) ([]byte, error) {
	if err := row.Refuse(ctx, e.lost); err != nil {
		return dst, bolt.Permanent(err)
	}
	out, err := e.write(dst, v)
	if err != nil {
		return dst, err
	} else if err := sizes.Limit(sizes.MaxRecord).Check(len(out) - len(dst)); err != nil {
		return dst, err
	}
	return out, nil
}

// plan sets the type of a node to that of a field, and returns the field's writer.
func (e *encoder) plan(f *field, n *node) (writer, error) {
	switch f.class {
	case isPointer:
		n.optional = true
		write, err := e.plan(f.parts[0], n)
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			held, ok := row.Held(v)
			if !ok {
				return append(dst, 0), nil
			}
			return write(append(dst, 1), held)
		}, err
	case isList:
		n.physical, n.fields = physList, []*node{{name: "element"}}
		write, err := e.plan(f.parts[0], n.fields[0])
		return func(dst []byte, v reflect.Value) (_ []byte, err error) {
			for i := 0; i < v.Len() && err == nil; i++ {
				dst, err = write(append(dst, 1), v.Index(i))
			}
			return append(dst, 0), err
		}, err
	case isMap:
		return e.planMap(f, n)
	case isStruct:
		return e.planStruct(f, n)
	}
	return e.planLeaf(f, n)
}

func (e *encoder) planStruct(f *field, n *node) (_ writer, err error) {
	writers := make([]writer, len(f.parts))
	n.physical, n.fields = physGroup, make([]*node, len(f.parts))
	for i, m := range f.parts {
		n.fields[i] = &node{name: m.name}
		if writers[i], err = e.plan(m, n.fields[i]); err != nil {
			return nil, err
		}
	}
	return func(dst []byte, v reflect.Value) (_ []byte, err error) {
		for i := 0; i < len(writers) && err == nil; i++ {
			dst, err = writers[i](dst, f.parts[i].in(v))
		}
		return dst, err
	}, nil
}

// planMap sorts the entries by key, so that a value always has the same record.
func (e *encoder) planMap(f *field, n *node) (writer, error) {
	k, x := &node{name: "key"}, &node{name: "value"}
	n.physical, n.logical, n.fields = physList, asMap, []*node{{name: "key_value", physical: physGroup, fields: []*node{k, x}}}
	writeKey, errKey := e.plan(f.parts[0], k)
	writeValue, err := e.plan(f.parts[1], x)
	type entry struct{ from, value, to int }
	var (
		key, value = reflect.New(f.t.Key()).Elem(), reflect.New(f.t.Elem()).Elem()
		iter       reflect.MapIter
		entries    []entry
		all        []byte
	)
	compare := func(a, b entry) int {
		r, s := stored.Reader{B: all[a.from:a.value]}, stored.Reader{B: all[b.from:b.value]}
		switch k.physical {
		case physInt32, physInt64:
			return cmp.Compare(r.Varint(), s.Varint())
		case physBytes:
			return bytes.Compare(r.Text(), s.Text())
		}
		return bytes.Compare(r.B, s.B)
	}
	return func(dst []byte, v reflect.Value) (_ []byte, err error) {
		entries, all = entries[:0], all[:0]
		for iter.Reset(v); iter.Next(); {
			key.SetIterKey(&iter)
			value.SetIterValue(&iter)
			at := entry{from: len(all)}
			if all, err = writeKey(all, key); err == nil {
				at.value = len(all)
				all, err = writeValue(all, value)
			}
			if at.to = len(all); err != nil {
				return dst, err
			}
			entries = append(entries, at)
		}
		slices.SortFunc(entries, compare)
		for i, at := range entries {
			if i > 0 && compare(entries[i-1], at) == 0 { // as two times within a microsecond
				return dst, f.errorf("two of its keys would be written as the same one")
			}
			dst = append(append(dst, 1), all[at.from:at.to]...)
		}
		return append(dst, 0), nil
	}, cmp.Or(errKey, err)
}

func (e *encoder) planLeaf(f *field, n *node) (writer, error) {
	switch {
	case f.kind == "decimal":
		return e.planDecimal(f, n), nil
	case (f.textual || f.class == isDecimal) && f.kind == "":
		n.physical, n.logical = physBytes, asText
		textOf := textWriter(f)
		return func(dst []byte, v reflect.Value) (_ []byte, err error) {
			if e.text, err = textOf(e.text[:0], v); err != nil {
				return dst, f.errorf("%w", err)
			} else if !utf8.Valid(e.text) {
				return dst, errNotText(f)
			}
			return stored.AppendText(dst, e.text), nil
		}, nil
	}
	switch f.class {
	case isBool:
		n.physical = physBool
		return func(dst []byte, v reflect.Value) ([]byte, error) { return appendBool(dst, v.Bool()), nil }, nil
	case isInt, isUint:
		if n.physical, n.logical, n.precision = physInt32, asSigned, f.t.Bits(); n.precision == 64 {
			n.physical = physInt64
		}
		if f.class == isInt {
			return func(dst []byte, v reflect.Value) ([]byte, error) { return binary.AppendVarint(dst, v.Int()), nil }, nil
		}
		n.logical = asUnsigned
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			if n.physical == physInt32 {
				return binary.AppendVarint(dst, int64(int32(v.Uint()))), nil
			}
			return binary.AppendVarint(dst, int64(v.Uint())), nil
		}, nil
	case isFloat:
		if n.physical = physDouble; f.t.Bits() == 32 {
			n.physical = physFloat
		}
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			if n.physical == physFloat {
				return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v.Float()))), nil
			}
			return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.Float())), nil
		}, nil
	case isString:
		n.physical, n.logical = physBytes, asText
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			if s := v.String(); utf8.ValidString(s) {
				return stored.AppendText(dst, s), nil
			}
			return dst, errNotText(f)
		}, nil
	case isBytes:
		n.physical = physBytes
		return func(dst []byte, v reflect.Value) ([]byte, error) { return stored.AppendText(dst, v.Bytes()), nil }, nil
	case isArray:
		if n.physical, n.size = physFixed, f.t.Len(); f.kind == "uuid" {
			n.logical = asUUID
		}
		return func(dst []byte, v reflect.Value) ([]byte, error) { return append(dst, v.Bytes()...), nil }, nil
	case isTime:
		return e.planTime(f, n), nil
	case isDuration:
		if f.kind == "" {
			return nil, f.errorf("Parquet has no type for a duration: choose the unit of its number with a tag such as `parquet:\"%s,duration-millis\"`", f.name)
		}
		n.physical, n.logical, n.precision = physInt64, asSigned, 64
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			return binary.AppendVarint(dst, v.Int()/tens[9-f.scale]), nil
		}, nil
	}
	return nil, f.errorf("a decimal needs its precision and scale: give it a tag such as `parquet:\"%s,decimal(18,2)\"`", f.name)
}

func errNotText(f *field) error {
	return f.errorf("its text is not valid UTF-8, which makes readers refuse the file: use strings.ToValidUTF8, or write a []byte")
}

func (e *encoder) planTime(f *field, n *node) writer {
	if f.kind == "date" {
		n.physical, n.logical = physInt32, asDate
		return func(dst []byte, v reflect.Value) ([]byte, error) {
			t := row.TimeAt(v)
			year, month, day := t.Date()
			days := time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Unix() / 86400
			if days != int64(int32(days)) {
				return dst, f.errorf("%v is beyond the range of a date", *t)
			}
			return binary.AppendVarint(dst, days), nil
		}
	}
	n.physical, n.logical, n.scale = physInt64, asTimestamp, cmp.Or(f.scale, 6)
	perSecond, nanos := tens[n.scale], int32(tens[9-n.scale])
	limit := math.MaxInt64 / perSecond
	return func(dst []byte, v reflect.Value) ([]byte, error) {
		t := row.TimeAt(v)
		seconds, part := t.Unix(), int32(t.Nanosecond())
		if seconds >= limit || seconds < -limit {
			return dst, f.errorf("%v is beyond the range of its unit: choose a coarser one, or write a nil pointer", *t)
		}
		return binary.AppendVarint(dst, seconds*perSecond+int64(part/nanos)), nil
	}
}

// planDecimal takes each value by its text. An integer is the unscaled value itself.
func (e *encoder) planDecimal(f *field, n *node) writer {
	n.physical, n.logical, n.precision, n.scale = physInt32, asDecimal, f.precision, f.scale
	if f.precision > 18 {
		n.physical, n.size = physFixed, 16
	} else if f.precision > 9 {
		n.physical = physInt64
	}
	textOf := textWriter(f)
	return func(dst []byte, v reflect.Value) (_ []byte, err error) {
		var u unscaled
		if e.text, err = textOf(e.text[:0], v); err == nil {
			u, err = parseDecimal(e.text, f.precision, f.scale)
		}
		if err != nil {
			return dst, f.errorf("%w", err)
		}
		hi, lo := u.complement()
		if n.physical != physFixed {
			return binary.AppendVarint(dst, int64(lo)), nil
		}
		return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, hi), lo), nil
	}
}

// textWriter returns the writer of a value's text, for an empty dst.
func textWriter(f *field) writer {
	appends := f.textual && codec.Declares(f.t, "AppendText") && reflect.PointerTo(f.t).Implements(reflect.TypeFor[encoding.TextAppender]())
	return func(dst []byte, v reflect.Value) ([]byte, error) {
		switch {
		case appends:
			return v.Addr().Interface().(encoding.TextAppender).AppendText(dst)
		case f.textual:
			text, err := v.Addr().Interface().(encoding.TextMarshaler).MarshalText()
			return append(dst, text...), err
		case f.class == isDecimal:
			return row.DecimalAt(v).AppendText(dst)
		case f.class == isInt:
			return withPoint(strconv.AppendInt(dst, v.Int(), 10), f.scale), nil
		case f.class == isUint:
			return withPoint(strconv.AppendUint(dst, v.Uint(), 10), f.scale), nil
		case f.class == isFloat:
			return strconv.AppendFloat(dst, v.Float(), 'f', -1, f.t.Bits()), nil
		case f.class == isString:
			return append(dst, v.String()...), nil
		}
		r := v.Addr().Interface().(*big.Rat)
		digits, exact := r.FloatPrec()
		if !exact {
			return dst, fmt.Errorf("%.80s has no exact decimal form: round it", r.String())
		}
		return append(dst, r.FloatString(digits)...), nil
	}
}
