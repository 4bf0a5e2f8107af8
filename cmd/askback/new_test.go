package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// A new module builds, passes its test, and is a topology program.
func TestNew(t *testing.T) {
	suite.System(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "word-stream")
	out, _, err := compared(t.Context(), "new", dir)
	if err != nil || !strings.Contains(out, "go run . --kill 3") {
		t.Fatalf("%v\n%s", err, out)
	}
	work := "off"
	goes := func(args ...string) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), "go", args...)
		c.Dir = dir
		c.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=readonly", "GOPROXY=off", "GOWORK="+work) // no download
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	// The comment at the source names these packages.
	connectors := "package main\n\nimport (\n\t_ \"github.com/askback/askback/connect/files\"\n\t_ \"github.com/askback/askback/connect/jetstream\"\n\t_ \"github.com/askback/askback/connect/postgres\"\n)\n"
	if err := os.WriteFile(filepath.Join(dir, "connectors.go"), []byte(connectors), 0o600); err != nil {
		t.Fatal(err)
	}
	goes("list", "-deps", "-test", "./...") // go.mod and go.sum suffice
	if !nightly.Long() {
		// Under -trimpath, Go's cache has our packages only as those of a main module.
		work = filepath.Join(t.TempDir(), "go.work")
		goes("work", "init", dir, must.Get(filepath.Abs("../..")))
	}
	if got := goes("run", ".", "--plan"); !strings.Contains(got, "word-stream") || !strings.Contains(got, "count") {
		t.Errorf("the plan is\n%s", got)
	}
	mod := read(t, filepath.Join(dir, "go.mod"))
	for _, tool := range []string{"honnef.co", "benchstat", "golang.org/x/perf", "rapid", "goleak", "cobra"} {
		if strings.Contains(mod, tool) {
			t.Errorf("go.mod requires %s, which the program does not need:\n%s", tool, mod)
		}
	}
	if ignored := read(t, filepath.Join(dir, ".gitignore")); !strings.Contains(ignored, "/word-stream\n") {
		t.Errorf(".gitignore is\n%s", ignored)
	}
	if testing.Short() {
		return
	}
	goes("vet", "./...")
	if got := goes("test", "-v", "./..."); !regexp.MustCompile(`\d{2,} runs, all but the first with a kill`).MatchString(got) {
		t.Errorf("no task was killed:\n%s", got)
	}
}

// An askback that "go install" has built from the module cache requires its version.
func TestNewOfInstalledVersion(t *testing.T) {
	const version = "v0.1.1-0.20261224165749-cdf98fe543da"
	t.Chdir(t.TempDir())
	cached := filepath.Join(t.TempDir(), "askback@"+version)
	must.Do(t, os.Mkdir(cached, 0o755))
	must.Do(t, os.WriteFile(filepath.Join(cached, "go.mod"), []byte("module "+ourModule+"\n"), 0o600))
	m, err := newModule(t.Context(), "words", "", origin{debug.Module{Path: ourModule, Version: version}, cached})
	must.Do(t, err)
	must.Do(t, m.write())
	if mod := read(t, "words/go.mod"); !strings.Contains(mod, "require "+ourModule+" "+version+"\n") || strings.Contains(mod, "replace") {
		t.Errorf("go.mod is\n%s", mod)
	}
	for _, unknown := range []debug.Module{
		{Path: ourModule, Version: "(devel)"}, {Path: ourModule, Version: version + "+dirty"},
		{Path: ourModule, Version: version, Replace: &debug.Module{Path: "example.org/fork", Version: version}},
	} {
		if _, err := newModule(t.Context(), "other", "", origin{unknown, cached}); err == nil || !strings.Contains(err.Error(), "--replace") {
			t.Errorf("%+v: %v", unknown, err)
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Existing files are left alone, and a name that no topology can have is rejected.
func TestNewRefuses(t *testing.T) {
	full := t.TempDir()
	if err := os.WriteFile(filepath.Join(full, "mine"), []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ dir, want string }{
		{full, "is not empty"},
		{filepath.Join(full, "mine"), "mine"},
		{filepath.Join(full, "a.b"), "A-Z a-z 0-9"},
		{filepath.Join(full, strings.Repeat("x", 5<<10)), "A-Z a-z 0-9"},
	} {
		_, _, err := compared(t.Context(), "new", c.dir)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80s: %v, want something with %q", c.dir, err, c.want)
		}
	}
	if _, _, err := compared(t.Context(), "new", filepath.Join(full, "x"), "--replace", full); err == nil {
		t.Error("a directory is taken for our source")
	}
	if left, err := os.ReadDir(full); err != nil || len(left) != 1 {
		t.Errorf("%v, %v", left, err)
	}
}
