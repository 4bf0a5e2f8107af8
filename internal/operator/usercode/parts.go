package usercode

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/contract"
)

// A Part is an operator, or something that it is made of.
type Part struct {
	Step  string
	Value any
}

// Parts returns a bolt or a spout, and all that it wraps or is composed of.
func Parts(name string, made any) []Part {
	if made == nil {
		return nil
	}
	all := []Part{{name, made}}
	add := func(step string, inner any) { all = append(all, Parts(cmp.Or(step, name), inner)...) }
	switch x := made.(type) {
	case contract.Chain[bolt.Bolt]:
		x.Parts(func(step string, b bolt.Bolt) { add(step, b) })
	case contract.Holder:
		x.Inner(add)
	}
	return all
}

// OfUser reports whether a value has a type of the program, and not one of the library.
func OfUser(v any) bool {
	if v == nil {
		return false
	}
	t := pointee(reflect.TypeOf(v))
	if t.Name() == "" && t.Kind() == reflect.Struct && t.NumField() > 0 { // it only joins the types that it embeds
		t = pointee(t.Field(0).Type)
	}
	dir, ours := strings.CutPrefix(t.PkgPath(), "github.com/askback/askback/")
	top, _, _ := strings.Cut(dir, "/")
	return !ours || strings.HasSuffix(dir, "_test") || !slices.Contains(libraryFolders, top)
}

// libraryFolders are the module's own. Any other folder of a checkout holds a program, such as an example or a user's.
var libraryFolders = []string{
	"backtrack", "bench", "bolt", "channel", "cli", "cmd", "connect", "decimal", "faults", "format", "internal",
	"msgid", "spout", "state", "strategy", "stream", "table", "tools", "topology", "tuple",
}

// IsSource reports whether a value is a spout or a reader of the program.
func IsSource(v any) bool {
	_, reads := v.(positioned)
	return reads && OfUser(v)
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
