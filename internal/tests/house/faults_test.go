package house

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Each row of the matrix of faults names tests that exist.
func TestFaultMatrix(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	tests := testsOf(t)
	row := regexp.MustCompile(`^\| (\d+) `)
	name := regexp.MustCompile("`([a-z]+)\\.(Test[A-Za-z]+)(/[0-9a-z_]+)?`")
	rows := 0
	for line := range strings.Lines(string(page)) {
		m := row.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		if rows++; m[1] != strconv.Itoa(rows) {
			t.Errorf("row %s follows row %d", m[1], rows-1)
		}
		named := name.FindAllStringSubmatch(line, -1)
		if len(named) == 0 {
			t.Errorf("row %s names no test", m[1])
		}
		for _, n := range named {
			if text, ok := tests[n[1]+"."+n[2]]; !ok {
				t.Errorf("row %s: there is no test %s.%s", m[1], n[1], n[2])
			} else if sub := strings.TrimPrefix(n[3], "/"); sub != "" && !strings.Contains(text, `"`+sub+" ") {
				t.Errorf("row %s: test %s.%s has no part %s", m[1], n[1], n[2], sub)
			}
		}
	}
	if rows == 0 {
		t.Error("no row was found")
	}
}

// testsOf returns the file's text of each test, by folder and name. The root's folder is askback.
func testsOf(t *testing.T) map[string]string {
	declared := regexp.MustCompile(`(?m)^func (Test[A-Za-z0-9_]+)\(t \*testing\.T\)`)
	all := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		folder := filepath.Base(filepath.Dir(path))
		if folder == "." {
			folder = "askback"
		}
		for _, m := range declared.FindAllStringSubmatch(string(text), -1) {
			all[folder+"."+m[1]] = string(text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
