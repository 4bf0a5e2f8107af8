package codec

import (
	"encoding"
	"go/token"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec/shape"
)

// Shapes returns the function that tells how an encoding of state sees a type, as a part of values of the type whole.
func Shapes(e shape.Encoding, whole reflect.Type) func(reflect.Type) *shape.Shape {
	s := shaper{keeper: &keeper{msgpack: !IsSent(whole) && e != shape.Own}, flat: e == shape.Flat}
	return s.of
}

// A shaper follows a keeper, or the flat form of package state. Problems do not count: the parts that have them are not stored.
type shaper struct {
	*keeper
	flat bool
}

func (s shaper) of(t reflect.Type) *shape.Shape {
	d := &shape.Shape{Kind: s.ownKind(t), Type: t}
	switch {
	case slices.Contains(s.above, t):
		d.Kind = shape.Other
		return d
	case d.Kind != "":
		d.Read = (&Whole{coder: s.keep(t, "")}).Decode
		return d
	}
	s.above = append(s.above, t)
	defer func() { s.above = s.above[:len(s.above)-1] }()
	switch t.Kind() {
	case reflect.Struct:
		d.Kind, d.Fields = shape.Struct, s.fieldsOf(t)
	case reflect.Slice:
		if d.Kind, d.Elem = shape.List, s.element(t.Elem()); d.Elem.Kind == "uint8" {
			d.Kind, d.Elem = shape.Bytes, nil
		}
	case reflect.Array:
		d.Kind, d.Len, d.Elem = shape.Array, t.Len(), s.element(t.Elem())
	case reflect.Map:
		d.Kind, d.Key, d.Elem = shape.Map, s.of(t.Key()), s.of(t.Elem())
	case reflect.Pointer:
		if d.Kind, d.Elem = shape.Pointer, s.of(t.Elem()); s.keep(t.Elem(), "").nilable {
			d.Elem = &shape.Shape{Kind: shape.Array, Len: 1, Elem: d.Elem, Type: reflect.ArrayOf(1, t.Elem())}
		}
	case reflect.Int, reflect.Uint:
		d.Kind = shape.Kind(t.Kind().String() + strconv.Itoa(t.Bits()))
	default:
		if d.Kind = shape.Kind(t.Kind().String()); scalarKind(t) == other {
			d.Kind = shape.Other
		}
	}
	return d
}

func (s shaper) element(t reflect.Type) *shape.Shape {
	if isByte(t) {
		return &shape.Shape{Kind: "uint8", Type: t}
	}
	return s.of(t)
}

// ownKind returns the kind of a type that is not kept by its parts; else "".
func (s shaper) ownKind(t reflect.Type) shape.Kind {
	switch {
	case s.flat && !Marshals(t):
		return ""
	case isDynamic(t):
		return shape.Any
	case isTime(t):
		return shape.Time
	case s.msgpack && hasMsgpack(t) && registeredFor(t) == nil:
		return shape.Msgpack
	case hasForm(t):
		return shape.Kind(formOf(t))
	}
	return ""
}

// Marshals reports whether a type has a method that writes it, so that it is not stored flat.
func Marshals(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case encoding.BinaryMarshaler, encoding.TextMarshaler, msgpack.Marshaler, msgpack.CustomEncoder:
		return true
	}
	return false
}

func (s shaper) fieldsOf(t reflect.Type) (all []shape.Field) {
	ours := isOurs(t)
	if !s.flat {
		for _, f := range s.fields(t, "") {
			all = append(all, shape.Field{Name: f.name, Tag: f.tag, Ours: ours, Shape: s.of(f.typ), Aliases: f.aliases, Offset: f.offset})
		}
		return all
	}
	for f := range t.Fields() {
		if f.Tag.Get("msgpack") != "-" {
			all = append(all, shape.Field{Name: f.Name, Tag: f.Tag.Get("askback"), Ours: ours, Shape: s.of(f.Type), Aliases: []string{f.Tag.Get("askback")}, Offset: f.Offset})
		}
	}
	return all
}

// isOurs reports whether a struct is one that steps put around the user's values.
func isOurs(t reflect.Type) bool {
	module := strings.TrimSuffix(reflect.TypeFor[Sent]().PkgPath(), "internal/codec")
	return IsSent(t) || !token.IsExported(t.Name()) && (t.PkgPath() == module+"stream" || strings.HasPrefix(t.PkgPath(), module+"internal/operator/"))
}
