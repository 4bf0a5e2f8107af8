package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// notShipped are the directories whose texts no user of the library or of the commands reads.
var notShipped = []string{
	"bench", "examples", "tools", "internal/bench", "internal/compat", "internal/testkit",
	"internal/tests", "internal/tools",
}

// A sourceFile is a Go file of the product.
type sourceFile struct {
	path, dir string
	syntax    *ast.File
}

// public reports whether programs can import the file's package.
func (f sourceFile) public() bool {
	return f.syntax.Name.Name != "main" && !strings.Contains("/"+f.dir+"/", "/internal/")
}

// A sourceText is a string of the product, with its concatenations joined. An operand that is no literal is "…".
type sourceText struct {
	file        sourceFile
	place, text string
	inError     bool // it is an argument of fmt.Errorf or errors.New
}

// parseProduct parses all files of the product, and returns them with their texts of more than one word.
func parseProduct(t *testing.T) (files []sourceFile, texts []sourceText) {
	const top = "../.."
	positions := token.NewFileSet()
	must.Do(t, filepath.WalkDir(top, func(full string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := filepath.ToSlash(must.Get(filepath.Rel(top, full)))
		hidden := name != "." && entry.Name()[0] == '.'
		if entry.IsDir() && (hidden || entry.Name() == "testdata" || slices.Contains(notShipped, name)) {
			return filepath.SkipDir
		}
		if entry.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		syntax, err := parser.ParseFile(positions, full, nil, parser.SkipObjectResolution)
		files = append(files, sourceFile{name, path.Dir(name), syntax})
		return err
	}))
	for _, f := range files {
		var errorEnds token.Pos
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			if isCall && slices.Contains([]string{"fmt.Errorf", "errors.New"}, selected(call.Fun)) {
				errorEnds = max(errorEnds, call.End())
			}
			e, _ := n.(ast.Expr)
			text, operands := joined(e)
			if strings.Contains(text, " ") && e != nil {
				place := f.path + ":" + strconv.Itoa(positions.Position(n.Pos()).Line)
				texts = append(texts, sourceText{f, place, text, n.Pos() < errorEnds})
			}
			_, isField := n.(*ast.Field) // its only string is its tag
			return !isField && (operands || text == "…")
		})
	}
	return files, texts
}

// selected returns a selector such as "fmt.Errorf"; "" for any other node.
func selected(n ast.Node) string {
	if selector, ok := n.(*ast.SelectorExpr); ok {
		if x, ok := selector.X.(*ast.Ident); ok {
			return x.Name + "." + selector.Sel.Name
		}
	}
	return ""
}

// joined returns the text of an expression, and whether it has operands that may hold texts of their own.
func joined(e ast.Expr) (text string, operands bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if e.Kind == token.STRING {
			return must.Get(strconv.Unquote(e.Value)), false
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			left, inLeft := joined(e.X)
			right, inRight := joined(e.Y)
			return left + right, inLeft || inRight
		}
	}
	_, isName := e.(*ast.Ident)
	return "…", !isName
}

// declaredNames returns the names that a file declares: those of its package, and the fields and methods of its types
// as "Type.Name". A type that embeds another has "Type." too.
func declaredNames(f *ast.File) (names []string) {
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil {
				names = append(names, d.Name.Name)
			} else {
				names = append(names, typeName(d.Recv.List[0].Type)+"."+d.Name.Name)
			}
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				names = append(names, specNames(spec)...)
			}
		}
	}
	return names
}

func specNames(spec ast.Spec) (names []string) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			names = append(names, name.Name)
		}
	case *ast.TypeSpec:
		names = append(names, spec.Name.Name)
		members := new(ast.FieldList)
		switch of := spec.Type.(type) {
		case *ast.StructType:
			members = of.Fields
		case *ast.InterfaceType:
			members = of.Methods
		}
		if spec.Assign.IsValid() {
			names = append(names, spec.Name.Name+".")
		}
		for _, member := range members.List {
			if len(member.Names) == 0 {
				names = append(names, spec.Name.Name+".")
			}
			for _, name := range member.Names {
				names = append(names, spec.Name.Name+"."+name.Name)
			}
		}
	}
	return names
}

// typeName returns the name of a receiver's type.
func typeName(e ast.Expr) (name string) {
	ast.Inspect(e, func(n ast.Node) bool {
		if ident, ok := n.(*ast.Ident); ok && name == "" {
			name = ident.Name
		}
		return name == ""
	})
	return name
}

// declaredFlags returns the flags that a file declares with package flag, in calls such as f.IntVar(&n, "name", …).
func declaredFlags(f *ast.File) (names []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) < 3 {
			return true
		}
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && strings.HasSuffix(method.Sel.Name, "Var") {
			name, _ := joined(call.Args[1])
			names = append(names, name)
		} else if ok && strings.HasSuffix(method.Sel.Name, "Func") {
			name, _ := joined(call.Args[0])
			names = append(names, name)
		}
		return true
	})
	return names
}

// declaredCommands returns the names of the commands that a file declares.
func declaredCommands(f *ast.File) (names []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		if pair, ok := n.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok && strings.EqualFold(key.Name, "use") {
				use, _ := joined(pair.Value)
				name, _, _ := strings.Cut(use, " ")
				names = append(names, name)
			}
		}
		return true
	})
	return names
}
