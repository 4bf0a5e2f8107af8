package api

import (
	"errors"
	"flag"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

const module = "github.com/askback/askback"

var record = flag.String("record", "", "record the present API as this `release`, such as 0.2")

func TestReleases(t *testing.T) {
	suite.System(t)
	public, compiled := compile(t)
	if *record != "" {
		write(t, filepath.Join("testdata", *record+".txt"), describe(public))
	}
	files, err := filepath.Glob("testdata/*.txt")
	for _, release := range []string{"0.1", "0.2", "0.3"} {
		if !slices.Contains(files, filepath.Join("testdata", release+".txt")) {
			t.Fatalf("testdata/%s.txt is missing: restore it (%v)", release, err)
		}
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		changes, err := incompatible(string(text), compiled)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if len(changes) > 0 {
			t.Errorf("programs written against release %s must keep compiling: "+
				"restore these, and add the new forms beside them:\n%s",
				strings.TrimSuffix(filepath.Base(file), ".txt"), strings.Join(changes, "\n"))
		}
	}
	// The next release can be recorded: describe has a form for all that the API has today.
	if changes, err := incompatible(describe(public), compiled); err != nil || len(changes) > 0 {
		t.Errorf("describe does not write the present API as it is: %v\n%s", err, strings.Join(changes, "\n"))
	}
}

// write makes a new file. The file of a release is never written again.
func write(t *testing.T, file, text string) {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		t.Fatalf("%v: -record takes the name of a new release", err)
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// compile returns the packages of the module that others can import, and an importer of these and
// of all that they import.
func compile(t *testing.T) (public []*types.Package, compiled types.Importer) {
	list := func(args ...string) []string {
		cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
		cmd.Stderr = t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
		return strings.Split(strings.TrimSpace(string(out)), "\n")
	}
	paths := list("-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, module+"/...")
	paths = slices.DeleteFunc(paths, internal)
	exports := map[string]string{}
	for _, line := range list(append([]string{"-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...) {
		path, file, _ := strings.Cut(line, " ")
		exports[path] = file
	}
	compiled = importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, errors.New("it is neither a public package nor imported by one")
		}
		return os.Open(exports[path])
	})
	for _, path := range paths {
		p, err := compiled.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		public = append(public, p)
	}
	return public, compiled
}

func ours(path string) bool { return strings.HasPrefix(path+"/", module+"/") }

func internal(path string) bool { return strings.Contains(path+"/", "/internal/") }
