package avro

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// A schema is a parsed one with its tree, for what the library leaves to its user.
type schema struct {
	*avro.Schema
	root    *avro.SchemaNode
	hasMaps bool
}

func newSchema(parsed *avro.Schema) *schema {
	s := &schema{Schema: parsed, root: parsed.Root()}
	s.link(s.root, "", map[string]*avro.SchemaNode{})
	return s
}

// link replaces each reference to a named type by its definition. The tree may then have cycles.
func (s *schema) link(n *avro.SchemaNode, space string, named map[string]*avro.SchemaNode) {
	definition := cmp.Or(named[space+"."+n.Type], named[n.Type], named["."+n.Type])
	if definition != nil && n.Fields == nil && n.Symbols == nil && n.Items == nil && n.Values == nil && n.Branches == nil {
		*n = *definition
		return
	}
	switch n.Type {
	case "record", "error", "enum", "fixed":
		name := n.Name
		if space = n.Namespace; strings.Contains(name, ".") {
			dot := strings.LastIndexByte(name, '.')
			space, name = name[:dot], name[dot+1:]
		}
		named[space+"."+name] = n
		for i := range n.Fields {
			s.link(&n.Fields[i].Type, space, named)
		}
	case "array":
		s.link(n.Items, space, named)
	case "map":
		s.hasMaps = true
		s.link(n.Values, space, named)
	}
	for i := range n.Branches {
		s.link(&n.Branches[i], space, named)
	}
}

// fits returns an error for a field of a struct that its record lacks: the library would leave it
// empty, or leave it out, without a word.
func fits(t reflect.Type, n *avro.SchemaNode, writing bool, seen map[any]bool) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if seen[[2]any{t, n}] {
		return nil
	}
	seen[[2]any{t, n}] = true
	switch {
	case len(n.Branches) == 2 && n.Branches[0].Type == "null":
		return fits(t, &n.Branches[1], writing, seen)
	case len(n.Branches) == 2 && n.Branches[1].Type == "null":
		return fits(t, &n.Branches[0], writing, seen)
	case n.Type == "array" && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array):
		return fits(t.Elem(), n.Items, writing, seen)
	case n.Type == "map" && t.Kind() == reflect.Map:
		return fits(t.Elem(), n.Values, writing, seen)
	case n.Type != "record" || t.Kind() != reflect.Struct:
		if holds(t, n, writing) {
			return nil
		}
		return fmt.Errorf("%v cannot hold %s: change the type, or the schema", t, cmp.Or(n.LogicalType, n.Type))
	}
	fields := fieldsOf(t, nil)
	if len(fields) == 0 && len(n.Fields) > 0 {
		return fmt.Errorf("%v has no exported field: begin their names with capital letters", t)
	}
	for _, f := range fields {
		i := slices.IndexFunc(n.Fields, func(g avro.SchemaField) bool { return g.Name == f.Name })
		if i < 0 {
			return fmt.Errorf("the record %s has no field %q: give that field of %v the tag `avro:\"NAME\"` or `avro:\"-\"`",
				n.Name, f.Name, t)
		}
		if err := fits(f.Type, &n.Fields[i].Type, writing, seen); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	for _, g := range n.Fields {
		if writing && !slices.ContainsFunc(fields, func(f reflect.StructField) bool { return f.Name == g.Name }) {
			return fmt.Errorf("%v has nothing to write for the field %q of the record %s: add a field", t, g.Name, n.Name)
		}
	}
	return nil
}

// holds reports false if the library would refuse each value of a node for a type, which it finds
// only at a record, and so as that record's fault.
func holds(t reflect.Type, n *avro.SchemaNode, writing bool) bool {
	switch kind := t.Kind(); n.Type {
	case "record", "map", "array":
		return kind == reflect.Interface || kind == reflect.Map && n.Type == "record"
	case "string":
		return kind > reflect.Complex128 || reflect.PointerTo(t).NumMethod() > 0 // all but numbers and booleans
	case "boolean", "int", "long", "float", "double":
		s, err := avro.Parse(fmt.Sprintf(`{"type":%q,"logicalType":%q}`, n.Type, n.LogicalType))
		if err != nil {
			return true
		}
		v := reflect.New(t).Interface()
		if _, err = s.Decode(make([]byte, 8), v); err != nil && writing {
			_, err = s.AppendEncode(nil, v)
		}
		return err == nil
	}
	return true
}

// fieldsOf returns the fields of a struct under their names in a schema. Above are those that embed it.
func fieldsOf(t reflect.Type, above []reflect.Type) (fields []reflect.StructField) {
	if slices.Contains(above, t) {
		return nil
	}
	for f := range t.Fields() {
		tag, inner := strings.Split(f.Tag.Get("avro"), ","), f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch {
		case tag[0] == "-":
		case inner.Kind() == reflect.Struct && (f.Anonymous && tag[0] == "" || slices.Contains(tag[1:], "inline")):
			fields = append(fields, fieldsOf(inner, append(above, t))...)
		case f.IsExported():
			f.Name = cmp.Or(tag[0], f.Name)
			fields = append(fields, f)
		}
	}
	return fields
}

// sameUnits returns an error where a reader's node r and a writer's node w have different logical
// types. Avro's resolution ignores those, and would read microseconds as milliseconds.
func sameUnits(r, w *avro.SchemaNode, field string, seen map[any]bool) error {
	if seen[[2]any{r, w}] {
		return nil
	}
	seen[[2]any{r, w}] = true
	var err error
	down := func(r, w *avro.SchemaNode, field string) {
		if err == nil {
			err = sameUnits(r, w, field, seen)
		}
	}
	switch {
	case w.Branches != nil:
		for i := range w.Branches {
			down(r, &w.Branches[i], field)
		}
	case r.Branches != nil:
		if i := branchFor(r.Branches, w); i >= 0 {
			down(&r.Branches[i], w, field)
		}
	case r.LogicalType != "" && w.LogicalType != "" && r.LogicalType != w.LogicalType:
		return fmt.Errorf("field %s was written as %s, and would be read as %s: give it the writer's logical type",
			strings.TrimPrefix(field, "."), w.LogicalType, r.LogicalType)
	case r.Items != nil && w.Items != nil:
		down(r.Items, w.Items, field)
	case r.Values != nil && w.Values != nil:
		down(r.Values, w.Values, field)
	}
	for i, f := range r.Fields {
		for j, g := range w.Fields {
			if f.Name == g.Name || slices.Contains(f.Aliases, g.Name) {
				down(&r.Fields[i].Type, &w.Fields[j].Type, field+"."+f.Name)
			}
		}
	}
	return err
}

// branchFor returns the index of the branch that takes a writer's type, or -1 if that has no unit.
func branchFor(branches []avro.SchemaNode, w *avro.SchemaNode) int {
	short := func(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
	i := slices.IndexFunc(branches, func(r avro.SchemaNode) bool {
		return r.Type == w.Type && (short(r.Name) == short(w.Name) ||
			slices.ContainsFunc(r.Aliases, func(alias string) bool { return short(alias) == short(w.Name) }))
	})
	if i < 0 && w.Type == "int" {
		i = slices.IndexFunc(branches, func(r avro.SchemaNode) bool { return r.Type == "long" })
	}
	return i
}

// sortMaps sorts the entries of each map in a value that the library has just written, and returns
// what follows the value. The library writes them in Go's random order, but equal keys of a topic must
// have equal bytes, and so must the output of a replay.
func sortMaps(n *avro.SchemaNode, b []byte) []byte {
	long := func() int {
		v, size := binary.Varint(b)
		b = b[size:]
		return int(v)
	}
	skip := 0
	switch n.Type {
	case "boolean":
		skip = 1
	case "float":
		skip = 4
	case "double":
		skip = 8
	case "fixed":
		skip = n.Size
	case "int", "long", "enum":
		long()
	case "string", "bytes":
		skip = long()
	case "union":
		branch := &n.Branches[long()]
		b = sortMaps(branch, b)
	case "record", "error":
		for i := range n.Fields {
			b = sortMaps(&n.Fields[i].Type, b)
		}
	case "array":
		for count := long(); count > 0; count = long() {
			for range count {
				b = sortMaps(n.Items, b)
			}
		}
	case "map":
		for count := long(); count > 0; count = long() {
			block, entries := b, make([][]byte, count)
			for i := range entries {
				entry := b
				key := long()
				b = sortMaps(n.Values, b[key:])
				entries[i] = entry[:len(entry)-len(b)]
			}
			slices.SortFunc(entries, bytes.Compare)
			copy(block, bytes.Join(entries, nil))
		}
	}
	return b[skip:]
}
