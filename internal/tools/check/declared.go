package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
)

// declared lists the tests of the module. The keys are the directories of packages.
type declared struct {
	all      map[string][]string // tests, examples and fuzz tests
	system   map[string][]string // tests that begin with suite.System
	notQuick map[string][]string // those that the tag quick leaves out
	fuzz     map[string][]string
}

// testName matches the functions that go test runs.
var testName = regexp.MustCompile(`^(Test|Example|Fuzz)([^a-z]|$)`)

// findTests reads the test files below root that this platform compiles.
func findTests(root string) (declared, error) {
	d := declared{
		all: map[string][]string{}, system: map[string][]string{},
		notQuick: map[string][]string{}, fuzz: map[string][]string{},
	}
	quickBuild := build.Default
	quickBuild.BuildTags = []string{"quick"}
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != root && (e.Name() == "testdata" || strings.ContainsAny(e.Name()[:1], "._")):
			return filepath.SkipDir
		case !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		if compiled, err := build.Default.MatchFile(filepath.Dir(path), e.Name()); !compiled {
			return err
		}
		dir, err := filepath.Rel(root, filepath.Dir(path))
		if err != nil {
			return err
		}
		quick, err := quickBuild.MatchFile(filepath.Dir(path), e.Name())
		if err != nil {
			return err
		}
		return d.read(filepath.ToSlash(dir), path, quick)
	})
	return d, err
}

// read adds the tests of one file. It rejects a call of suite.System in any other place than the
// first statement of a test: the check would take that test for a unit test, and skip it.
func (d declared) read(dir, path string, quick bool) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	first := map[ast.Node]bool{}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv != nil || f.Body == nil || len(f.Body.List) == 0 || !testName.MatchString(f.Name.Name) {
			continue
		}
		d.all[dir] = append(d.all[dir], f.Name.Name)
		if !quick {
			d.notQuick[dir] = append(d.notQuick[dir], f.Name.Name)
		}
		if strings.HasPrefix(f.Name.Name, "Fuzz") {
			d.fuzz[dir] = append(d.fuzz[dir], f.Name.Name)
		}
		if s, ok := f.Body.List[0].(*ast.ExprStmt); ok && strings.HasPrefix(f.Name.Name, "Test") {
			if call, ok := s.X.(*ast.CallExpr); ok && isSystem(call.Fun) {
				first[call.Fun] = true
				d.system[dir] = append(d.system[dir], f.Name.Name)
			}
		}
	}
	for n := range ast.Preorder(file) {
		if isSystem(n) && !first[n] {
			return fmt.Errorf("%v: suite.System must be the first statement of a top-level test; split the test", files.Position(n.Pos()))
		}
	}
	return nil
}

func isSystem(n ast.Node) bool {
	s, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	pkg, ok := s.X.(*ast.Ident)
	return ok && pkg.Name == "suite" && s.Sel.Name == "System"
}
