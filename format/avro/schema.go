package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/avro"
)

// A node is a type of a schema. References are replaced by what they name, so there may be cycles.
type node struct {
	kind     string // such as long, record or union
	name     string // with its namespace; the kind if it has none
	aliases  []string
	fields   []field
	elem     *node // of an array or a map
	branches []*node
	symbols  []string
	fallback string  // the default symbol
	size     int     // of each value, if all have the same
	void     bool    // its values take no bytes
	solid    []*node // of a record: what its bytes consist of; see findSolid

	logical          string // its logical type, if that is one of the specification
	unit             string // that, or else what its connect.name stands for
	label            string // either, as the schema has it, also if we do not know it
	silent           bool   // nothing that we know says what its values mean
	small            bool   // it is an int16 or an int8 of Kafka Connect
	precision, scale int
}

type field struct {
	name       string
	aliases    []string
	typ        *node
	value      any // the default
	hasDefault bool
	tags       []any // by which rules of a registry name it
}

// parse returns the tree of the last schema, which may refer to those before it.
func parse(texts ...string) (*node, error) { return parseAs(mended, texts...) }

func parseAs(mend func(text string) string, texts ...string) (_ *node, err error) {
	var named avro.SchemaCache
	var s *avro.Schema
	for _, text := range texts {
		if s, err = named.Parse(mend(text), laxNames); err != nil {
			return nil, fmt.Errorf("the Avro schema is invalid: %w", err)
		}
	}
	return newNode(s.Root(), "", map[string]*node{}), nil
}

// Some producers have registered names that the specification forbids, such as with a hyphen.
var laxNames = avro.WithLaxNames(nil)

func integer(v any) int { i, _ := strconv.Atoi(fmt.Sprint(v)); return i }

var kinds = strings.Fields("null boolean int long float double string bytes array map union record error enum fixed")

var widths = map[string]int{"boolean": 1, "float": 4, "double": 8}

func newNode(s *avro.SchemaNode, space string, named map[string]*node) *node {
	if !slices.Contains(kinds, s.Type) {
		return cmp.Or(named[space+"."+s.Type], named[s.Type])
	}
	n := &node{kind: strings.Replace(s.Type, "error", "record", 1), name: s.Type, aliases: s.Aliases, symbols: s.Symbols, fallback: s.EnumDefault,
		size: cmp.Or(widths[s.Type], s.Size), precision: s.Precision, scale: s.Scale}
	if n.named() {
		if n.name = s.Name; s.Namespace != "" && !strings.Contains(s.Name, ".") {
			n.name = s.Namespace + "." + s.Name
		}
		named[n.name], space = n, strings.TrimSuffix(strings.TrimSuffix(n.name, short(n.name)), ".")
	}
	switch n.kind {
	case "array":
		n.elem = newNode(s.Items, space, named)
	case "map":
		n.elem = newNode(s.Values, space, named)
	case "union":
		for i := range s.Branches {
			n.branches = append(n.branches, newNode(&s.Branches[i], space, named))
		}
	case "record":
		for _, f := range s.Fields {
			typ := newNode(&f.Type, space, named)
			tags, _ := f.Props["confluent:tags"].([]any)
			n.fields = append(n.fields, field{f.Name, f.Aliases, typ, f.Default, f.HasDefault, tags})
			// Some schemas put the logical type beside the field's type.
			if logical, ok := f.Props["logicalType"].(string); ok && len(typ.options()) > 0 {
				if typ = typ.options()[0]; typ.label == "" && !typ.named() {
					typ.annotate(logical, f.Props)
				}
			}
		}
	}
	n.annotate(s.LogicalType, s.Props)
	n.findSolid()
	return n
}

// annotate sets what the values of a node mean.
func (n *node) annotate(logical string, props map[string]any) {
	connect, _ := props["connect.name"].(string)
	logical = strings.Replace(logical, oddDecimal, "decimal", 1)
	n.label, n.small = cmp.Or(logical, connect), props["connect.type"] != nil
	if slices.Contains(units[logical].kinds, n.kind) && !units[logical].own {
		n.logical, n.unit = logical, logical
	} else if unit := connectUnits[connect]; slices.Contains(units[unit].kinds, n.kind) {
		n.unit = unit
	}
	if n.unit == "decimal" && n.precision == 0 {
		parameters, _ := props["connect.parameters"].(map[string]any)
		n.scale = cmp.Or(integer(parameters["scale"]), integer(props["scale"]))
		n.precision = cmp.Or(integer(parameters["connect.decimal.precision"]), integer(props["precision"]), 1000)
	}
	n.silent = logical == "" && n.unit == "" && !strings.HasPrefix(connect, "io.debezium.time.")
	if short(n.name) == "VariableScaleDecimal" && len(n.fields) == 2 && n.fields[0].typ.kind == "int" && n.fields[1].typ.kind == "bytes" {
		n.unit = variableScale
	}
}

func short(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

func (n *node) named() bool { return n.kind == "record" || n.kind == "enum" || n.kind == "fixed" }

func (n *node) String() string {
	if n.named() && n.label == "" {
		return n.kind + " " + n.name
	}
	return cmp.Or(n.label, n.kind)
}

// all returns the branches of a union, or the node itself.
func (n *node) all() []*node {
	if n.kind == "union" {
		return n.branches
	}
	return []*node{n}
}

// options is all without null.
func (n *node) options() []*node {
	return slices.DeleteFunc(slices.Clone(n.all()), func(b *node) bool { return b.kind == "null" })
}

// records is all with nothing but records.
func (n *node) records() []*node {
	return slices.DeleteFunc(n.options(), func(b *node) bool { return b.kind != "record" })
}

// null returns the index of null in all, or -1.
func (n *node) null() int {
	return slices.IndexFunc(n.all(), func(b *node) bool { return b.kind == "null" })
}

// index returns the place of the first field that has one of the names, or -1.
func (n *node) index(names ...string) int {
	for _, name := range names {
		if i := slices.IndexFunc(n.fields, func(f field) bool { return f.name == name }); i >= 0 {
			return i
		}
	}
	return -1
}

// reads reports whether the specification lets a reader's node take the values of a writer's, apart from what is in them.
func (n *node) reads(w *node) bool {
	if n.kind == w.kind {
		return n.size == w.size && slices.ContainsFunc(append([]string{n.name}, n.aliases...), func(name string) bool { return short(name) == short(w.name) })
	}
	return slices.Contains(promotions[w.kind], n.kind)
}

var promotions = map[string][]string{
	"int": {"long", "float", "double"}, "long": {"float", "double"}, "float": {"double"}, "string": {"bytes"}, "bytes": {"string"},
}

// branchFor returns the branch that takes a writer's type, or nil. As in Java, the same type goes before a promotion.
// Where there is no choice, a time or a decimal may also have another type than the writer's.
func (n *node) branchFor(w *node) *node {
	for _, takes := range []func(r *node) bool{
		func(r *node) bool { return r.name == w.name && r.reads(w) },
		func(r *node) bool { return r.kind == w.kind && r.reads(w) },
		func(r *node) bool { return r.reads(w) },
		func(r *node) bool { return r.measures() != "" && r.measures() == w.measures() && len(n.options()) == 1 },
	} {
		if i := slices.IndexFunc(n.all(), takes); i >= 0 {
			return n.all()[i]
		}
	}
	return nil
}
