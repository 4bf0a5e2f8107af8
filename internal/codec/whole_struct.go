package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec/wire"
)

// structure returns the coder of a struct as a map by the names of its fields.
func (k *keeper) structure(t reflect.Type, path string) *coder {
	fields := k.fields(t, path)
	k.checkNames(fields, path, "rename one")
	return structOf(fields, t)
}

// fields returns the fields of a struct that are kept. Those of an embedded struct count as its own, unless one of them
// has the name of another field.
func (k *keeper) fields(t reflect.Type, path string) (fields []member) {
	taken := map[string]bool{}
	for f := range t.Fields() {
		name, _ := k.names(f)
		taken[name] = true
	}
	for f := range t.Fields() {
		at, problems, loss := path+"."+f.Name, len(k.problems), k.loss
		name, aliases := k.names(f)
		optional := f.Tag.Get("askback") == "-"
		var own []member
		switch {
		case name == "-" && !optional && f.Tag.Get("askback") != "transient" && holdsData(f):
			k.loss = fmt.Errorf("%s has the tag `msgpack:\"-\"`, so a restart would lose it: remove the tag, or add "+
				"`askback:\"transient\"` if it may be lost", at)
			continue
		case name == "-" || f.Name == "_" || f.Type == reflect.TypeFor[Sent]():
			continue
		case !f.IsExported() && !f.Anonymous && !hasWriter(t): // release 0.1 took all types with such a method
			k.problem(at, "export it, "+leaveOut+", or "+marshaler, "is not exported and would be lost")
		default:
			static := k.static
			k.static = static || optional // an any that is left out may hold anything, such as a client
			if own = k.inline(f, at, taken); own == nil && len(k.problems) == problems {
				head := append(wire.AppendStr(nil, len(name)), name...)
				own = []member{{name: name, head: head, typ: f.Type, coder: k.keep(f.Type, at), aliases: aliases, tag: f.Tag.Get("askback")}}
			}
			k.static = static
		}
		if optional && len(k.problems) > problems {
			k.problems, k.loss = k.problems[:problems], loss
			continue
		}
		for _, s := range own {
			s.offset += f.Offset
			fields, taken[s.name] = append(fields, s), true
		}
	}
	return fields
}

// holdsData reports whether a field is more than padding, a lock, a channel or a function.
func holdsData(f reflect.StructField) bool {
	t := pointee(f.Type)
	return f.Name != "_" && t.Size() > 0 && t.PkgPath() != "sync" &&
		t.Kind() != reflect.Chan && t.Kind() != reflect.Func
}

// inline returns the fields of an embedded struct; nil if it is a field like any other.
func (k *keeper) inline(f reflect.StructField, path string, taken map[string]bool) []member {
	if !f.Anonymous || f.Type.Kind() != reflect.Struct || isTime(f.Type) || hasForm(f.Type) || k.msgpack && hasMsgpack(f.Type) {
		return nil
	}
	fields := k.fields(f.Type, path)
	if slices.ContainsFunc(fields, func(s member) bool { return taken[s.name] }) {
		return nil
	}
	return fields
}

// names returns the name under which a field is stored, "-" if it is not, and the others under which it is read.
func (k *keeper) names(f reflect.StructField) (name string, aliases []string) {
	name, aliases = f.Name, []string{f.Name}
	if tag := f.Tag.Get("askback"); tag != "" {
		aliases = append(aliases, tag)
	}
	if !k.msgpack {
		return name, aliases
	}
	for i, part := range strings.Split(f.Tag.Get("msgpack"), ",") {
		if alias, ok := strings.CutPrefix(strings.TrimSpace(part), "alias:"); ok {
			aliases = append(aliases, alias)
		} else if i == 0 && part != "" {
			name = part
		}
	}
	return name, aliases
}
