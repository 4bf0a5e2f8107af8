package api

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// incompatible returns the changes since a release that can break a program, one a line.
//
// It compares each package of the release by itself, the internal ones too: apidiff takes two types
// of another package for equal if their names are.
func incompatible(text string, present types.Importer) (changes []string, err error) {
	r := parse(text, present)
	if len(r.sources) == 0 {
		return nil, fmt.Errorf("no package follows a line that begins with %q", divider)
	}
	for _, path := range slices.Sorted(maps.Keys(r.sources)) {
		old, err := r.Import(path)
		if err != nil {
			return nil, err
		}
		now, err := present.Import(path)
		if err != nil {
			changes = append(changes, fmt.Sprintf("%s: removed (%v)", path, err))
			continue
		}
		for _, c := range apidiff.Changes(old, now).Changes {
			if !c.Compatible {
				changes = append(changes, path+": "+c.Message)
			}
		}
		before, after := generics(old), generics(now)
		for _, name := range slices.Sorted(maps.Keys(before)) {
			if is, there := after[name]; there && is != before[name] && !widened(path, name) {
				changes = append(changes, fmt.Sprintf("%s: %s: type arguments or constraints changed from [%s] to [%s]",
					path, name, before[name], is))
			}
		}
	}
	return changes, nil
}

// widened reports whether a function has come to take any type where it took a stream.Number. That breaks no call.
func widened(path, name string) bool {
	return path == module+"/table" && (name == "Sum" || name == "Mean")
}

// generics returns what apidiff overlooks, for each exported name, field and method: the type
// parameters of functions, the terms of constraints, and the type arguments of other packages'
// types, such as T in stream.Source[T].
func generics(p *types.Package) map[string]string {
	all := map[string]string{}
	add := func(name string, t types.Type) {
		var words []string
		var visit func(types.Type)
		visit = func(t types.Type) {
			switch t := t.(type) {
			case *types.Alias:
				walk(types.Unalias(t), visit)
			case *types.Named:
				for arg := range t.TypeArgs().Types() {
					words = append(words, shape(arg))
				}
			case *types.Signature:
				for param := range t.TypeParams().TypeParams() {
					words = append(words, shape(param.Constraint()))
				}
			}
		}
		if i, ok := t.(*types.Interface); ok && !i.IsMethodSet() {
			words = append(words, shape(i))
		} else {
			walk(t, visit)
		}
		all[name] = strings.Join(words, ", ")
	}
	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		named, ok := o.Type().(*types.Named)
		if !ok || named.Obj() != o {
			if o.Exported() {
				add(name, o.Type())
			}
			continue
		}
		var members []types.Object // of unexported types too: a function may return one
		for m := range named.Methods() {
			members = append(members, m)
		}
		switch u := named.Underlying().(type) {
		case *types.Struct:
			for f := range u.Fields() {
				members = append(members, f)
			}
		case *types.Interface:
			for m := range u.Methods() {
				members = append(members, m)
			}
			if !u.IsMethodSet() {
				add(name, u)
			}
		default:
			add(name, u)
		}
		for _, m := range members {
			if m.Exported() {
				add(name+"."+m.Name(), m.Type())
			}
		}
	}
	return all
}

// shape spells a type without what may change freely: aliases, and the names of parameters.
func shape(t types.Type) string {
	var words []string
	walk(types.Unalias(t), func(t types.Type) {
		switch t := t.(type) {
		case *types.Alias:
			words = append(words, shape(t))
		case *types.Named:
			name, _, _ := strings.Cut(t.String(), "[") // walk visits the arguments
			words = append(words, name)
		case *types.TypeParam:
			words = append(words, fmt.Sprint("#", t.Index()))
		case *types.Basic:
			words = append(words, types.Typ[t.Kind()].Name())
		case *types.Union:
			words = append(words, t.String())
		default:
			words = append(words, strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", t), "*types.")))
		}
	})
	return strings.Join(words, " ")
}

// A release imports the packages of a release's file. Those of other modules are today's.
type release struct {
	sources map[string]string // by path
	checked map[string]*types.Package
	others  types.Importer
}

func parse(text string, others types.Importer) release {
	r := release{map[string]string{}, map[string]*types.Package{}, others}
	for _, part := range strings.Split(text, divider)[1:] {
		path, source, _ := strings.Cut(part, "\n")
		r.sources[strings.TrimSpace(path)] = source
	}
	return r
}

// Import implements types.Importer.
func (r release) Import(path string) (*types.Package, error) {
	if !ours(path) {
		return r.others.Import(path)
	}
	if p := r.checked[path]; p != nil {
		return p, nil
	}
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, path, r.sources[path], parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: r, IgnoreFuncBodies: true}
	p, err := config.Check(path, set, []*ast.File{file}, nil)
	if err == nil {
		r.checked[path] = p
	}
	return p, err
}
