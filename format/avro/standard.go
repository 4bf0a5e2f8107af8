package avro

import (
	"context"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/row"
)

// This file converts the types that the library does not know by way of those that it does.

var stringType = reflect.TypeFor[string]()

// standardFor returns the type as which a time or a decimal is converted for a node: its row.Standard, unless the node
// asks for its fields or for its own text.
func standardFor(t reflect.Type, n *node) reflect.Type {
	asksForOwn := func(b *node) bool {
		text := b.kind == "string" && b.measures() == "" || b.kind == "enum"
		return b.kind == "record" && b.unit == "" || text && row.Has(t, row.TextWriter, row.TextReader)
	}
	if standard := row.Standard(t); standard != t && !slices.ContainsFunc(n.all(), asksForOwn) {
		return standard
	}
	return t
}

// spellsOut reports whether a node is a record of the two fields of an sql.Null type, as a derived schema has it.
func spellsOut(n *node) bool {
	return n.kind == "record" && len(n.fields) == 2 && n.index("Valid") >= 0
}

// isNullable reports whether a type is one of sql.Null, and stands for null or a value of a node.
func isNullable(t reflect.Type, n *node) bool {
	return row.KindOf(t) == row.Null && !slices.ContainsFunc(n.all(), spellsOut)
}

// proxyReader returns the reader of a type that is read as another one, or nil if it is none.
func (p *planner) proxyReader(w, r *node, t reflect.Type) (reader, error) {
	standard := standardFor(t, w)
	switch {
	case isNullable(t, w):
		if spellsOut(r) {
			r = r.fields[1-r.index("Valid")].typ
		}
		read, err := p.reader(w, r, row.Nullable(t))
		return func(in *input, v reflect.Value) error { return read(in, row.Fill(v)) }, err
	case standard != t:
		read, err := p.value(w, r, standard)
		return func(in *input, v reflect.Value) error { return read(in, row.As(v, standard)) }, err
	case t != row.DecimalType:
		return nil, nil
	case (w.kind == "int" || w.kind == "long") && w.label == "":
		return func(in *input, v reflect.Value) error {
			*row.DecimalAt(v) = decimal.FromInt(in.integer(w))
			return in.err
		}, nil
	case w.measures() != number && r.measures() != number:
		return nil, nil
	}
	read, err := p.value(w, r, stringType)
	return func(in *input, v reflect.Value) error {
		var text string
		err := read(in, reflect.ValueOf(&text).Elem())
		if err == nil {
			*row.DecimalAt(v), err = decimal.Parse(text)
		}
		return err
	}, err
}

// proxyWriter returns the writer of a type that is written as another one, or nil if it is none.
func (p *planner) proxyWriter(n *node, t reflect.Type) (writer, error) {
	standard := standardFor(t, n)
	switch {
	case isNullable(t, n):
		return p.nullWriter(n, t)
	case standard != t:
		write, err := p.writer(n, standard)
		return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
			return write(ctx, dst, row.As(v, standard), depth)
		}, err
	case t != row.DecimalType || n.measures() != number:
		return nil, nil
	}
	write, err := p.writer(n, stringType)
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		d, _ := reflect.TypeAssert[decimal.Decimal](v)
		return write(ctx, dst, reflect.ValueOf(d.String()), depth)
	}, err
}

// nullWriter writes an sql.Null type as a pointer is written.
func (p *planner) nullWriter(n *node, t reflect.Type) (writer, error) {
	write, err := p.writer(n, row.Nullable(t))
	null := n.null()
	return func(ctx context.Context, dst []byte, v reflect.Value, depth int) ([]byte, error) {
		held, valid := row.Held(v)
		switch {
		case valid:
			return write(ctx, dst, held, depth)
		case null < 0:
			return nil, fmt.Errorf("it is NULL, and the schema has %v without null", n)
		}
		return binary.AppendVarint(dst, int64(null)), nil
	}, err
}
