package clustertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/tools/words"
)

// A text is a part of Go's own source, which is there wherever tests run.
type text struct {
	glob string

	once sync.Once
	n    map[string]int
	err  error
}

var (
	whole = &text{glob: "**/*.go"}  // 3 million lines
	small = &text{glob: "net/*.go"} // 40,000 lines

	usual = nightly.Pick(&text{glob: "net/[a-d]*.go"}, whole)      // 10,000 lines
	wordy = nightly.Pick(&text{glob: "cmd/vendor/**/*.go"}, whole) // 1.5 MB of different words
)

// goSource returns the directory of Go's own source.
var goSource = sync.OnceValue(func() string {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		panic(err) // it is go that runs tests
	}
	return filepath.Join(strings.TrimSpace(string(root)), "src")
})

// pattern returns the text as an argument of a word count.
func (x *text) pattern() string { return filepath.Join(goSource(), x.glob) }

// counts returns how often a plain loop finds each word.
func (x *text) counts(t testing.TB) map[string]int {
	t.Helper()
	x.once.Do(func() {
		x.n = map[string]int{}
		x.err = doublestar.GlobWalk(os.DirFS(goSource()), x.glob, func(path string, _ os.DirEntry) error {
			data, err := os.ReadFile(filepath.Join(goSource(), path))
			for word := range words.Of(data) {
				x.n[string(word)]++
			}
			return err
		}, doublestar.WithFilesOnly(), doublestar.WithFailOnIOErrors())
	})
	if x.err != nil || len(x.n) == 0 {
		t.Fatalf("%s has %d words: %v", x.pattern(), len(x.n), x.err)
	}
	return x.n
}
