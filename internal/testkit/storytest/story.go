// Package storytest runs the stories of machines that decide and do not act: scripts in testdata whose commands are
// followed by all that the machine does upon them.
package storytest

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

var update = flag.Bool("update", false, "rewrite the lines of the stories in testdata that show what happens")

// A Site performs a command with its arguments, and returns a line for each thing that happens.
type Site func(verb string, args []string) []string

// Run runs each story of testdata as a subtest, in a site of its own. A line that begins with a tab shows what happens upon the
// command above it, and is compared to the letter; one that begins with # is a comment. After a deliberate change run the test
// with -update and read the difference: commit only what you can explain.
func Run(t *testing.T, begin func(t *testing.T) Site) {
	t.Helper()
	for _, file := range Files(t) {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text := string(must.Get(os.ReadFile(file)))
			if got := Play(t, begin(t), text); *update {
				must.Do(t, os.WriteFile(file, []byte(got), 0o644))
			} else if got != text {
				t.Errorf("%s: %s", file, difference(got, text))
			}
		})
	}
}

// Files returns those of the stories. There must be some.
func Files(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no stories in testdata: %v", err)
	}
	return files
}

// Play returns a story with what happens in it. If the site fails the test, it logs how far it came.
func Play(t testing.TB, perform Site, text string) string {
	var out strings.Builder
	defer func() {
		if t.Failed() {
			t.Logf("the story so far:\n%s", &out)
		}
	}()
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "\t") {
			continue
		}
		out.WriteString(line)
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		for _, what := range perform(words[0], words[1:]) {
			fmt.Fprintf(&out, "\t%s\n", what)
		}
	}
	return out.String()
}

// difference shows the first lines that differ, with the command above them.
func difference(got, want string) string {
	a, b := strings.Split(got, "\n"), strings.Split(want, "\n")
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	command := i
	for command > 0 && (command == len(a) || strings.HasPrefix(a[command], "\t")) {
		command--
	}
	show := func(all []string) string { return strings.Join(all[min(i, len(all)):min(i+4, len(all))], "\n") }
	return fmt.Sprintf("line %d, after %q: got\n%s\nwant\n%s\n(go test -update writes it anew)", i+1, a[command], show(a), show(b))
}
