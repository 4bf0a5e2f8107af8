package house

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every package has a comment.
func TestPackageComments(t *testing.T) {
	t.Chdir(root)
	said := map[string]bool{}
	for _, f := range goFiles(t) {
		if !f.test {
			said[f.dir] = said[f.dir] || f.comment
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(said)) {
		if !said[dir] {
			t.Errorf("package %s has no comment: add a doc.go", dir)
		}
	}
}

// The topology that the README shows is the one that compiles.
func TestReadme(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile("examples/storm/main.go")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) == 0 {
		t.Error("README.md shows no code")
	}
	for _, block := range blocks {
		if !strings.Contains(string(program), block[1]) {
			t.Errorf("this code of README.md is not in examples/storm/main.go:\n%s", block[1])
		}
	}
}
