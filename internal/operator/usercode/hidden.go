package usercode

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/bridge"
)

// dispensable are the methods that a decorator may hide. The task saves the plain fields of the inner bolt without
// them, and the others only inform a spout.
var dispensable = []string{"Snapshot", "Restore", "Ack", "Fail", "Hurry"}

// vital are the methods without which the bolt of a connector does not write all its output.
var vital = []string{"Prepare", "Finish", "Commit"}

// hidden returns an error for each optional method that v lacks although it holds a value that needs it, in a field
// whose type is the interface of the role. A type that does not embed the field, and has optional methods itself,
// is no mere decorator: it may call any method of the inner value from them.
func (r role) hidden(v any, held reflect.Type) (errs []error) {
	has := func(m reflect.Method) bool {
		_, ok := signature(reflect.TypeOf(v), m.Name)
		return ok
	}
	wanted := r.wanted()
	drives := slices.ContainsFunc(wanted, has)
	for field, inner := range interfaceFields(v) {
		if field.Type != held || !field.Anonymous && drives {
			continue
		}
		for _, want := range wanted {
			if has(want) || slices.Contains(dispensable, want.Name) {
				continue
			}
			if owner := ownerOf(want, inner, held, deepestWrapper); owner != nil {
				errs = append(errs, fmt.Errorf("%T has a method %s that is never called, since %T holds it as a %v, "+
					"which hides that method: give %[3]T a method %[5]s that calls it",
					owner, want.Name, v, held, declaration(want)))
			}
		}
	}
	return errs
}

// ownerOf returns what needs a method: v, a step of it, or what these decorate. It is nil if none does.
func ownerOf(want reflect.Method, v any, held reflect.Type, depth int) any {
	for _, p := range Parts("", v) {
		t := reflect.TypeOf(p.Value)
		has, _ := signature(t, want.Name)
		if _, writes := p.Value.(bridge.Adapter); writes && has == want.Type && slices.Contains(vital, want.Name) {
			return p.Value
		}
		if depth == 0 || !OfUser(p.Value) || !t.Implements(held) {
			continue
		}
		if has == want.Type && !imported(pointee(t), want.Name) {
			return p.Value
		}
		for field, inner := range interfaceFields(p.Value) {
			if field.Type != held {
				continue
			}
			if owner := ownerOf(want, inner, held, depth-1); owner != nil {
				return owner
			}
		}
	}
	return nil
}
