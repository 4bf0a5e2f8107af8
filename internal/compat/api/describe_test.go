package api

import (
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// divider begins the part of a release's file that holds one package. Its path follows.
const divider = "\n// ---- "

// invented matches the names that the compiler gives to some results.
var invented = regexp.MustCompile(`#rv\d+`)

// describe writes the exported declarations of packages as Go source, with all types of the module
// that they expose.
func describe(public []*types.Package) string {
	d := description{parts: map[string]*part{}, seen: map[types.Object]bool{}}
	for _, p := range public {
		d.part(p)
		for _, name := range p.Scope().Names() {
			if p.Path() == module+"/backtrack" && name == "New" {
				continue // the runtime's constructor: recording it would freeze the internal contract of a machine
			}
			if o := p.Scope().Lookup(name); o.Exported() {
				d.declare(o)
			}
		}
	}
	var b strings.Builder
	b.WriteString("// The Go API of a release, written by TestReleases -record. Never edit it.\n")
	for _, path := range slices.Sorted(maps.Keys(d.parts)) {
		p := d.parts[path]
		fmt.Fprintf(&b, "%s%s\npackage %s\n", divider, path, p.Name())
		for _, name := range slices.Sorted(maps.Keys(p.imports)) {
			fmt.Fprintf(&b, "import %s %q\n", name, p.imports[name])
		}
		for _, name := range slices.Sorted(maps.Keys(p.declarations)) {
			b.WriteString(p.declarations[name] + "\n")
		}
	}
	return b.String()
}

type description struct {
	parts map[string]*part // by path
	seen  map[types.Object]bool
}

// A part is the description of one package.
type part struct {
	*types.Package
	imports      map[string]string // paths by name
	declarations map[string]string // by name
}

func (d description) part(p *types.Package) *part {
	if d.parts[p.Path()] == nil {
		d.parts[p.Path()] = &part{p, map[string]string{}, map[string]string{}}
	}
	return d.parts[p.Path()]
}

// qualify imports a package, under a name that nothing else has.
func (p *part) qualify(other *types.Package) string {
	if other == p.Package {
		return ""
	}
	name := other.Name()
	for p.imports[name] != "" && p.imports[name] != other.Path() || p.Scope().Lookup(name) != nil {
		name += "_"
	}
	p.imports[name] = other.Path()
	return name
}

// declare adds an object of the module, and the types that it mentions.
func (d description) declare(o types.Object) {
	if d.seen[o] || o.Pkg() == nil || !ours(o.Pkg().Path()) {
		return
	}
	d.seen[o] = true
	p := d.part(o.Pkg())
	spell := func(t types.Type) string {
		walk(t, func(t types.Type) {
			if named, ok := t.(generic); ok {
				d.declare(named.Obj())
			}
		})
		return invented.ReplaceAllString(types.TypeString(t, p.qualify), "_")
	}
	var text string
	switch o := o.(type) {
	case *types.Const:
		kind := " " + spell(o.Type())
		if strings.HasPrefix(kind, " untyped ") {
			kind = ""
		}
		text = "const " + o.Name() + kind + " = " + literal(o)
	case *types.Var:
		text = "var " + o.Name() + " " + spell(o.Type())
	case *types.Func:
		text = "func " + o.Name() + strings.TrimPrefix(spell(o.Type()), "func") + " {}"
	case *types.TypeName:
		// TypeString writes the parameters of a generic type, and their constraints, behind its name.
		text = "type " + spell(o.Type())
		if alias, ok := o.Type().(*types.Alias); ok {
			text += " = " + spell(alias.Rhs())
		} else {
			text += " " + definition(o.Type().(*types.Named), spell)
		}
	}
	p.declarations[o.Name()] = text
}

// literal writes the value of a constant, so that it keeps its kind.
func literal(c *types.Const) string {
	switch v := c.Val(); {
	case c.Type() == types.Typ[types.UntypedRune]:
		return `'\x00' + ` + v.ExactString()
	case c.Type() == types.Typ[types.UntypedFloat], v.Kind() == constant.Float:
		return "1.0 * " + v.ExactString() // which may be a fraction
	default:
		return v.ExactString()
	}
}

// definition writes what programs see of a named type, and its methods. Of unexported fields there
// remains whether the struct can be compared, and of unexported methods the name, which decides
// what implements an interface.
func definition(t *types.Named, spell func(types.Type) string) string {
	var b strings.Builder
	method := func(m *types.Func) string {
		if !m.Exported() {
			return m.Name() + "()"
		}
		return m.Name() + strings.TrimPrefix(spell(m.Type()), "func")
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		b.WriteString("struct {\n")
		for f := range u.Fields() {
			if f.Embedded() {
				fmt.Fprintf(&b, "\t%s\n", spell(f.Type()))
			} else if f.Exported() {
				fmt.Fprintf(&b, "\t%s %s\n", f.Name(), spell(f.Type()))
			}
		}
		if !types.Comparable(u) {
			b.WriteString("\t_ func()\n")
		}
		b.WriteString("}")
	case *types.Interface:
		b.WriteString("interface {\n")
		for e := range u.EmbeddedTypes() {
			fmt.Fprintf(&b, "\t%s\n", spell(e))
		}
		for m := range u.ExplicitMethods() {
			fmt.Fprintf(&b, "\t%s\n", method(m))
		}
		b.WriteString("}")
	default:
		b.WriteString(spell(u))
	}
	for m := range t.Methods() {
		if m.Exported() || demanded(m) {
			fmt.Fprintf(&b, "\nfunc (%s) %s {}", spell(m.Signature().Recv().Type()), method(m))
		}
	}
	return b.String()
}

// demanded reports whether an interface of a method's package has a method of that name.
func demanded(m *types.Func) bool {
	scope := m.Pkg().Scope()
	return slices.ContainsFunc(scope.Names(), func(name string) bool {
		t := scope.Lookup(name).Type()
		found, _, _ := types.LookupFieldOrMethod(t, false, m.Pkg(), m.Name())
		return types.IsInterface(t) && found != nil
	})
}

// generic is a named type or an alias.
type generic interface {
	Obj() *types.TypeName
	TypeParams() *types.TypeParamList
	TypeArgs() *types.TypeList
}

// walk visits a type and all that is spelled out in it. It does not look behind names.
func walk(t types.Type, visit func(types.Type)) {
	visit(t)
	var within []types.Type
	constraints := func(list *types.TypeParamList) {
		for p := range list.TypeParams() {
			within = append(within, p.Constraint())
		}
	}
	switch t := t.(type) {
	case generic:
		if within = slices.Collect(t.TypeArgs().Types()); len(within) == 0 {
			constraints(t.TypeParams())
		}
	case *types.Signature:
		within = []types.Type{t.Params(), t.Results()}
		constraints(t.TypeParams())
	case *types.Tuple:
		for v := range t.Variables() {
			within = append(within, v.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			within = append(within, f.Type())
		}
	case *types.Interface:
		within = slices.Collect(t.EmbeddedTypes())
		for m := range t.ExplicitMethods() {
			within = append(within, m.Type())
		}
	case *types.Union:
		for term := range t.Terms() {
			within = append(within, term.Type())
		}
	case *types.Map:
		within = []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }: // pointers, slices, arrays, channels
		within = []types.Type{t.Elem()}
	}
	for _, t := range within {
		walk(t, visit)
	}
}
