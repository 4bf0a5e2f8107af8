package house

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The table of dependencies is that of go.mod: the imports of the code and its tests, and the tools.
func TestDependencies(t *testing.T) {
	t.Chdir(root)
	mod, tools := parseMod(t, "go.mod"), parseMod(t, "tools/go.mod")
	if len(mod.tools) > 0 {
		t.Errorf("go.mod has the tools %v, which users would depend on: move them to tools/go.mod", mod.tools)
	}
	used := map[string]bool{}
	for _, f := range goFiles(t) {
		owner := mod
		if within(f.dir, "tools") {
			owner = tools
		}
		for _, imported := range f.imports {
			if m := owner.providing(imported); m != "" {
				used[m] = true
			}
		}
	}
	for _, tool := range tools.tools {
		used[tools.providing(tool)] = true
	}
	page, err := os.ReadFile("docs/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		listed[row[1]] = true
	}
	for _, m := range slices.Sorted(maps.Keys(used)) {
		if !listed[m] {
			t.Errorf("docs/dependencies.md does not say why %s is needed", m)
		}
	}
	for _, m := range slices.Sorted(maps.Keys(listed)) {
		if !used[m] {
			t.Errorf("docs/dependencies.md lists %s, which nothing imports", m)
		}
	}
	for _, m := range mod.direct {
		if !used[m] {
			t.Errorf("go.mod requires %s, which nothing imports: run go mod tidy", m)
		}
	}
}

// A modFile is what the test needs to know of go.mod.
type modFile struct {
	required, direct []string // modules; direct are those without the comment "// indirect"
	tools            []string // packages
}

func parseMod(t *testing.T, path string) (m modFile) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	block := ""
	for line := range strings.Lines(string(data)) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		verb := block
		switch {
		case words[0] == ")":
			block = ""
			continue
		case len(words) == 2 && words[1] == "(":
			block = words[0]
			continue
		case block == "":
			verb, words = words[0], words[1:]
		}
		switch verb {
		case "require":
			m.required = append(m.required, words[0])
			if !strings.Contains(line, "// indirect") {
				m.direct = append(m.direct, words[0])
			}
		case "tool":
			m.tools = append(m.tools, words[0])
		}
	}
	return m
}

// providing returns the required module that a package belongs to, or "".
func (m modFile) providing(pkg string) (module string) {
	for _, r := range m.required {
		if within(pkg, r) && len(r) > len(module) {
			module = r
		}
	}
	return module
}
