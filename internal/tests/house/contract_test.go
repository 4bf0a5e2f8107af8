package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// contractors are the packages through which a task and its operator meet.
var contractors = []string{"internal/task", "internal/operator", "bolt", "spout", "stream"}

// An assertion to an interface without a name compiles whatever becomes of the methods that it was
// meant to find, and then turns a feature off in silence.
func TestNoUnnamedAssertions(t *testing.T) {
	t.Chdir(root)
	for _, f := range goFiles(t) {
		if f.test || !slices.ContainsFunc(contractors, func(dir string) bool { return within(f.dir, dir) }) {
			continue
		}
		for _, at := range unnamedAssertions(t, f.path, nil) {
			t.Errorf("%v: an assertion to an unnamed interface: declare it, between task and operator in internal/operator/contract", at)
		}
	}
	const planted = `package p; func f(v any) { _ = v.(error); _ = v.(interface{ A() }); switch v.(type) { case int, interface{ B() }: } }`
	if found := unnamedAssertions(t, "planted.go", planted); len(found) != 2 {
		t.Errorf("of two planted assertions these were found: %v", found)
	}
}

func unnamedAssertions(t *testing.T, path string, source any) (found []token.Position) {
	t.Helper()
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(parsed) {
		var types []ast.Expr
		switch n := n.(type) {
		case *ast.TypeAssertExpr:
			types = append(types, n.Type)
		case *ast.CaseClause:
			types = n.List
		}
		for _, typ := range types {
			if _, unnamed := ast.Unparen(typ).(*ast.InterfaceType); unnamed {
				found = append(found, files.Position(typ.Pos()))
			}
		}
	}
	return found
}
