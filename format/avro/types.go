package avro

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// A member is a field of a struct, under its name in a schema.
type member struct {
	name    string
	typ     reflect.Type
	index   []int
	options []string // of its tag
	loose   bool     // no tag gives its name, so a schema may spell that in another way
}

// membersOf returns the fields of a struct, with those of the structs that it embeds.
func membersOf(t reflect.Type) ([]member, error) {
	var all []member
	for _, f := range row.Fields(t, "avro", inlined) {
		tag := strings.Split(f.Tag.Get("avro"), ",")
		if f.IsExported() && tag[0] != "-" {
			all = append(all, member{cmp.Or(tag[0], f.Name), f.Type, f.Index, tag[1:], tag[0] == ""})
		}
	}
	members, ambiguous := row.Visible(all, func(m member) (string, int) {
		if m.loose { // any tag goes first
			return m.name, len(m.index) + 1<<20
		}
		return m.name, len(m.index)
	})
	if ambiguous != nil {
		return members, fmt.Errorf("%v has two fields for %q: give one the tag `avro:\"-\"`", t, ambiguous[0].name)
	}
	return members, nil
}

// placeOf returns the index of the field of a record that one of some members stands for, or -1.
func (n *node) placeOf(m member, all []member) int {
	if i := n.index(m.name); i >= 0 || !m.loose {
		return i
	}
	names := make([]string, len(n.fields))
	for i, f := range n.fields {
		names[i] = f.name
	}
	found := row.Match(m.name, names, func(name string) bool { return memberNamed(all, name) != nil })
	if len(found) != 1 {
		return -1
	}
	return found[0]
}

// inlined reports whether a field is a struct whose fields count as those of the struct around it.
func inlined(f reflect.StructField) bool {
	tag := strings.Split(f.Tag.Get("avro"), ",")
	if tag[0] == "-" || baseOf(f.Type).Kind() != reflect.Struct {
		return false
	}
	return f.Anonymous && tag[0] == "" && !row.IsValue(baseOf(f.Type)) || slices.Contains(tag[1:], "inline")
}

// lossOf returns the reason to refuse a struct that has data which no member holds, such as in an unexported type, or
// nil. The members are planned, and so checked, on their own.
func (p *planner) lossOf(t reflect.Type, how string) error {
	return bolt.Permanent(row.Lost(t, how, codec.Mapping{Tag: "avro", Inlines: inlined}.Lost(t, p.member.name)))
}

func memberNamed(members []member, name string) *member {
	if i := slices.IndexFunc(members, func(m member) bool { return m.name == name }); i >= 0 {
		return &members[i]
	}
	return nil
}

func errNoField(t reflect.Type, record *node, name string) error {
	return fmt.Errorf("the record %s has no field %q: give that field of %v the tag `avro:\"NAME\"` or `avro:\"-\"`", short(record.name), name, t)
}

// nameOf returns the name of a type without its type arguments.
func nameOf(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
}

func baseOf(t reflect.Type) reflect.Type { return row.Pointee(t) }

func nillable(t reflect.Type) bool {
	k := t.Kind()
	return k == reflect.Pointer || k == reflect.Interface || k == reflect.Slice || k == reflect.Map
}

func isAny(t reflect.Type) bool { return t.Kind() == reflect.Interface && t.NumMethod() == 0 }

func isMap(t reflect.Type) bool { return t.Kind() == reflect.Map && t.Key().Kind() == reflect.String }

// isRecord reports whether a type is a struct that stands for a record, as time.Time does not.
func isRecord(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t != timeType && t != ratType && t != periodType
}

// namesake returns the record among the branches of a union that has the name of a type, or nil.
func namesake(t reflect.Type, union *node) (found *node, err error) {
	for _, b := range union.records() {
		if row.Alike(short(b.name), nameOf(t)) {
			if found != nil {
				return nil, errWhichBranch(t, found, b)
			}
			found = b
		}
	}
	return found, nil
}

// choiceOf returns the fields of a struct that has one for each branch of a union, and nil for any other type.
func choiceOf(t reflect.Type, union *node) []member {
	if !isRecord(t) {
		return nil
	}
	members, _ := membersOf(t)
	record, _ := namesake(t, union)
	options := union.options()
	if record != nil || slices.ContainsFunc(members, func(m member) bool { return !nillable(m.typ) }) ||
		!slices.ContainsFunc(options, func(b *node) bool { return memberFor(members, b) != nil }) ||
		len(options) == 1 && slices.ContainsFunc(options[0].fields, func(f field) bool { return memberFor(members, &node{name: f.name}) != nil }) {
		return nil
	}
	return members
}

// memberFor returns the field of a choice that takes a branch, or nil.
func memberFor(choice []member, branch *node) *member {
	if i := slices.IndexFunc(choice, func(m member) bool { return row.Alike(m.name, short(branch.name)) }); i >= 0 {
		return cmp.Or(memberNamed(choice, branch.name), &choice[i])
	}
	return memberNamed(choice, branch.name)
}

// checkChoice returns an error if two branches would share a field, or with all set, if a field has no branch.
func checkChoice(t reflect.Type, choice []member, union *node, all bool) error {
	for i, m := range choice {
		switch own := branchesOf(choice, i, union); {
		case len(own) > 1:
			return errWhichBranch(t, own[0], own[1])
		case all && len(own) == 0:
			return fmt.Errorf("the union has no branch %q: give that field of %v the tag `avro:\"NAME\"` or `avro:\"-\"`", m.name, t)
		}
	}
	return nil
}

// branchesOf returns the branches that field i of a choice takes.
func branchesOf(choice []member, i int, union *node) []*node {
	return slices.DeleteFunc(union.options(), func(b *node) bool { return memberFor(choice, b) != &choice[i] })
}

func errWhichBranch(t reflect.Type, a, b *node) error {
	return fmt.Errorf("%v does not tell %s from %s: use a struct with a pointer for each branch, tagged `avro:%q` and so on", t, a.name, b.name, a.name)
}

// A misfit says that a type holds no value of a node. In a union, other branches may still fit.
type misfit struct{ error }

func cannotHold(t reflect.Type, n *node) error {
	return misfit{fmt.Errorf("%v cannot hold %v: change the type, or the schema", t, n)}
}

// about says what an error, if there is one, is about.
func about(err error, format string, arg any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf(format+": %w", arg, err)
}

func inField(name string, err error) error { return about(err, "field %.200s", name) }

// quiet is the context of calls whose result is no record, such as those that route a key or try a branch.
// They refuse nothing that an earlier release has accepted.
var quiet = rules.NewContext(context.Background(), rules.Eighth)

// refusing returns a reader that fails for a reason. Under the rules of an earlier release it calls read instead.
func refusing(reason error, read reader) reader {
	return func(in *input, v reflect.Value) error {
		if err := row.Refuse(in.ctx, reason); err != nil {
			return err
		}
		return read(in, v)
	}
}
