package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/testkit/must"
)

// Covers fails the test if the package in a directory has a struct with json tags that JSON has
// not visited. Reflection cannot find the types that a test has forgotten to list.
func (l *List) Covers(dir string) {
	l.t.Helper()
	names := map[ast.Node]string{}
	l.inspect(dir, func(n ast.Node, at token.Position) {
		switch n := n.(type) {
		case *ast.TypeSpec:
			names[n.Type] = n.Name.Name
		case *ast.StructType:
			var tags []string
			for _, f := range n.Fields.List {
				if f.Tag != nil {
					all, _ := strconv.Unquote(f.Tag.Value) // the parser has accepted it
					if tag, tagged := reflect.StructTag(all).Lookup("json"); tagged {
						tags = append(tags, tag)
					}
				}
			}
			if len(tags) > 0 && !l.structs[identity(names[n], tags)] {
				l.t.Errorf("%v: this struct has JSON fields that no list holds: pass it to JSON in %s", at, l.t.Name())
			}
		}
	})
}

// identity is what the source and reflection both know of a struct.
func identity(name string, tags []string) string { return name + " " + strings.Join(tags, " ") }

// Words adds the values of the exported string constants of the package in a directory: the verbs,
// states and codes that its messages carry.
func (l *List) Words(dir string) {
	l.t.Helper()
	l.inspect(dir, func(n ast.Node, _ token.Position) {
		if d, ok := n.(*ast.GenDecl); ok && d.Tok == token.CONST {
			for _, spec := range d.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, v := range spec.Values {
					if v, ok := v.(*ast.BasicLit); ok && v.Kind == token.STRING && spec.Names[i].IsExported() {
						l.Add("word %s%s", typeOf(spec), v.Value)
					}
				}
			}
		}
	})
}

// typeOf returns the declared type of constants and a space, or "".
func typeOf(spec *ast.ValueSpec) string {
	if name, ok := spec.Type.(*ast.Ident); ok {
		return name.Name + " "
	}
	return ""
}

// inspect visits the syntax of a package, without its tests, parents first.
func (l *List) inspect(dir string, visit func(ast.Node, token.Position)) {
	l.t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if len(paths) == 0 {
		l.t.Fatalf("no Go files in %s (%v)", dir, err)
	}
	set := token.NewFileSet()
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
		must.Do(l.t, err)
		for n := range ast.Preorder(f) {
			visit(n, set.Position(n.Pos()))
		}
	}
}
