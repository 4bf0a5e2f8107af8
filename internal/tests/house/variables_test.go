package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// No package sets a variable of another one of ours: at init, in an initializer, or in a function
// that these might call. Such a variable is a call against the order of imports, which works only
// in programs that happen to link both. Tests are free.
func TestNoVariableIsSetFromOutside(t *testing.T) {
	t.Chdir(root)
	for _, f := range goFiles(t) {
		if f.test {
			continue
		}
		for _, name := range setFromOutside(t, f.path, nil) {
			t.Errorf("%s sets %s: move the code below both packages, or pass it as an argument", f.path, name)
		}
	}
}

func TestVariablesSetFromOutsideAreFound(t *testing.T) {
	got := setFromOutside(t, "a.go", `package a
		import ("flag"; "`+module+`/b"; d "`+module+`/c")
		func init() { b.Plain, d.Struct.Field = f, b.Read; flag.Usage = nil; register() }
		var _ = func() int { b.Table["a"] = 1; return 0 }()
		func register() { (*b.Pointer)++ }
		func shadowed(b *T) { b.Field = 1 }`)
	if want := []string{"b.Plain", "d.Struct", "b.Table", "b.Pointer"}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

// setFromOutside returns the variables of our other packages that a file assigns to, whole or in part.
func setFromOutside(t *testing.T, name string, text any) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
	if err != nil {
		t.Fatal(err)
	}
	ours := map[string]bool{}
	for _, i := range file.Imports {
		imported := strings.Trim(i.Path.Value, `"`)
		as := path.Base(imported)
		if i.Name != nil {
			as = i.Name.Name
		}
		_, ours[as] = own(imported)
	}
	var set func(ast.Expr)
	set = func(target ast.Expr) {
		switch e := target.(type) {
		case *ast.SelectorExpr:
			if x, ok := e.X.(*ast.Ident); ok && ours[x.Name] && x.Obj == nil { // else a local name hides it
				found = append(found, x.Name+"."+e.Sel.Name)
			}
			set(e.X)
		case *ast.IndexExpr:
			set(e.X)
		case *ast.StarExpr:
			set(e.X)
		case *ast.ParenExpr:
			set(e.X)
		}
	}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				set(target)
			}
		case *ast.IncDecStmt:
			set(n.X)
		}
	}
	return found
}
