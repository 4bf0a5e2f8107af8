package house

import (
	"os"
	"path"
	"regexp"
	"slices"
	"testing"
)

// seen are the packages whose errors runs and commands show.
var seen = []string{"connect/files", "channel", "internal/transport", "internal/checkpoint", "internal/cluster", "internal/executor", "internal/task"}

// Errors of these packages name the thing, and not the package, which users do not know.
func TestErrorsNameNoPackage(t *testing.T) {
	t.Chdir(root)
	for _, f := range goFiles(t) {
		if f.test || f.dir != "internal/recovery" && !slices.ContainsFunc(seen, func(dir string) bool { return within(f.dir, dir) }) {
			continue
		}
		text, err := os.ReadFile(f.path)
		if err != nil {
			t.Fatal(err)
		}
		begins := regexp.MustCompile(`(?:Errorf|errors\.New|Sprintf)\(["` + "`]" + `(?:%w: )?` + path.Base(f.dir) + `: .*`)
		for _, found := range begins.FindAll(text, -1) {
			t.Errorf("%s: %s: the text begins with the package's name", f.path, found)
		}
	}
}
