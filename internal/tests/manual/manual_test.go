package manual_test

import (
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// pages are the patterns, below docs/, of the pages whose Go blocks are checked.
var pages = []string{"guides/*.md", "connect/*.md"}

// typedPages have whole programs, which the tests that type these pages build and run.
var typedPages = []string{"tutorial.md", "life.md"}

func TestGoBlocks(t *testing.T) {
	var sources []string
	for _, file := range testedFiles(t) {
		sources = append(sources, squeeze(read(t, file)))
	}
	for _, pattern := range pages {
		for _, page := range glob(t, root, "docs", pattern) {
			if slices.Contains(typedPages, filepath.Base(page)) {
				continue
			}
			for _, b := range blocks(read(t, page)) {
				code := squeeze(b.text)
				has := func(source string) bool { return strings.Contains(source, code) }
				if b.language == "go" && !slices.ContainsFunc(sources, has) {
					t.Errorf("%s:%d: no test runs this block:\n%s", page, b.line, b.text)
				}
			}
		}
	}
}

// go test compiles an Example without an Output, but does not run it.
func TestExamplesHaveOutput(t *testing.T) {
	for _, file := range testedFiles(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range doc.Examples(parsed) {
			if e.Output == "" {
				t.Errorf("%s: Example%s has no Output", file, e.Name)
			}
		}
	}
}

// testedFiles returns the Go files of this package, the root's examples, and the programs under
// examples/ that have tests.
func testedFiles(t *testing.T) []string {
	files := append(glob(t, "*_test.go"), glob(t, root, "example*_test.go")...)
	for _, dir := range glob(t, root, "examples", "*") {
		if len(glob(t, dir, "*_test.go")) > 0 {
			files = append(files, glob(t, dir, "*.go")...)
		}
	}
	return files
}

// A block is a fenced block of a page.
type block struct {
	language, text string
	line           int // of the opening fence
}

func blocks(page string) (all []block) {
	var open *block
	for n, line := range strings.Split(page, "\n") {
		language, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && open == nil:
			open = &block{language: language, line: n + 1}
		case fence:
			all, open = append(all, *open), nil
		case open != nil:
			open.text += line + "\n"
		}
	}
	return all
}

// squeeze removes indentation, alignment and empty lines. The result begins and ends with a
// newline, so a block matches whole lines only.
func squeeze(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			b.WriteString("\n" + strings.Join(words, " "))
		}
	}
	return b.String() + "\n"
}

func glob(t *testing.T, pattern ...string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func read(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
