package view_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write docs/json.md")

const schemaHead = `# JSON of the commands

The objects that commands print with ` + "`--json`" + `, made from package [view](../internal/cluster/view). Fields may be added; a field that
is there keeps its name, its unit and its meaning. Names are lower snake_case, times RFC 3339 in UTC. "Optional" fields are left out where they do
not apply.

| command | object |
|---|---|
| ` + "`list`" + ` | List |
| ` + "`describe NAME`" + ` | Description |
| ` + "`submit`, `kill`, `activate`, `deactivate`, `rebalance`, `log-level`, `restart`, `skip`, `secret`, `adopt`" + ` | Topology |
| ` + "`explain [NAME]`" + ` | Events; with ` + "`--follow`" + ` an Event a line |
| ` + "`top [NAME]`" + ` | Top |
| ` + "`time NAME`" + ` | EventTime |
| ` + "`remove-host NAME`" + ` | Supervisor |
| ` + "`drain-host NAME`" + ` | HostDrain |
| ` + "`savepoint`" + ` | Savepoint; with ` + "`--every`" + ` one a line |
| ` + "`scrub`" + ` | Topology; for a local run an empty object |
| ` + "`upgrade`, `rollback`" + ` | Move |
| ` + "`restore`" + ` | Restore |
| ` + "`programs`" + ` | Programs |
| ` + "`profile NAME TASK`" + ` | Profile |
| ` + "`keys NAME OPERATOR`" + ` | Keys |
| ` + "`state NAME [STEP [KEY]]`" + ` | a StateStep a line; with STEP a StateEntry a line; over HTTP State |
| ` + "`version`" + ` | Version |
`

// The fields of all objects are pinned in docs/json.md: whoever changes one changes the contract, and sees it there.
// "go test ./internal/cluster/view -update" writes the file.
func TestSchema(t *testing.T) {
	path := filepath.Join("..", "..", "..", "docs", "json.md")
	got := schemaHead + schema(t)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil || string(want) != got {
		t.Errorf("%v: docs/json.md differs from the types of package view; -update writes it", err)
	}
}

// schema describes each struct of the package, in Markdown.
func schema(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	for _, o := range objects(t, ".") {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n| field | type | |\n|---|---|---|\n", o.name, o.doc)
		for _, f := range o.fields {
			fields := []*ast.Field{f}
			if len(f.Names) == 0 { // embedded from package status
				all, name := objects(t, "../../status"), f.Type.(*ast.SelectorExpr).Sel.Name
				fields = all[slices.IndexFunc(all, func(o object) bool { return o.name == name })].fields
			}
			for _, f := range fields {
				b.WriteString(field(t, f))
			}
		}
	}
	return b.String()
}

type object struct {
	name, doc string
	fields    []*ast.Field
}

// objects returns the structs of the package in a directory, without those of its tests.
func objects(t *testing.T, dir string) (all []object) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if decl, ok := d.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
				spec := decl.Specs[0].(*ast.TypeSpec)
				if s, ok := spec.Type.(*ast.StructType); ok {
					all = append(all, object{spec.Name.Name, oneLine(decl.Doc.Text()), s.Fields.List})
				}
			}
		}
	}
	return all
}

// field describes one field in a row of a table.
func field(t *testing.T, f *ast.Field) string {
	t.Helper()
	name, options, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
	if name == "" || name != strings.ToLower(name) || strings.ContainsAny(name, "- ") {
		t.Errorf("the field %s is called %q in JSON: want lower snake_case", f.Names[0].Name, name)
	}
	var kind strings.Builder
	if err := printer.Fprint(&kind, token.NewFileSet(), f.Type); err != nil {
		t.Fatal(err)
	}
	about := oneLine(f.Doc.Text() + f.Comment.Text())
	if options != "" {
		about = strings.TrimSuffix("optional; "+about, "; ")
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", name, kindOf(kind.String()), strings.ReplaceAll(about, "|", "\\|"))
}

// kindOf names a Go type in the words of JSON.
func kindOf(kind string) string {
	kind = strings.TrimPrefix(kind, "*")
	if of, list := strings.CutPrefix(kind, "[]"); list {
		return "list of " + kindOf(of)
	}
	switch kind {
	case "string", "cluster.Instance", "cluster.Status", "cluster.ProcessState", "cluster.EventKind", "msgid.Alias", "eventtime.Cause":
		return "string"
	case "int", "int64", "uint64", "float64", "msgid.Incarnation":
		return "number"
	case "bool":
		return "true or false"
	case "time.Time":
		return "time"
	case "map[string]int":
		return "object of numbers"
	}
	return kind
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
