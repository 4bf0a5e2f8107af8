package house

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// ARCHITECTURE.md names every package in backquotes: by its path, or by its last element on a line
// that names its parent. The root package needs no name.
func TestArchitectureNamesPackages(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	quoted := regexp.MustCompile("`([^`]+)`")
	var lines []map[string]bool
	for line := range strings.Lines(string(page)) {
		names := map[string]bool{}
		for _, m := range quoted.FindAllStringSubmatch(line, -1) {
			names[strings.TrimSuffix(m[1], "/")] = true
		}
		lines = append(lines, names)
	}
	done := map[string]bool{".": true}
	for _, f := range goFiles(t) {
		for _, names := range lines {
			done[f.dir] = done[f.dir] || namedIn(names, f.dir)
		}
		if !done[f.dir] {
			t.Errorf("ARCHITECTURE.md does not name package `%s`", f.dir)
			done[f.dir] = true
		}
	}
}

// namedIn reports whether the names of one line include a directory: whole, or as the rest of its
// path beside a directory above it.
func namedIn(names map[string]bool, dir string) bool {
	for above := path.Dir(dir); above != "."; above = path.Dir(above) {
		if names[strings.TrimPrefix(dir, above+"/")] && namedIn(names, above) {
			return true
		}
	}
	return names[dir]
}
