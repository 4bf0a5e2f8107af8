//go:build unix

package files

import (
	"strings"
	"testing"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

// Under streamtest, the harness's clock alone decides when a folder is listed.
func TestWatchListsAtEachStep(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 3}
	s.source = Watch(format.Text(), s.dir).Settle(0)
	for i := range 200 { // a running job would rest after it has listed these
		s.write(strings.Repeat("e", i+1), "")
	}
	for i, text := range []string{"1", "3\n", "1", "3\n"} {
		s.write("b", text)
		steps := 0
		must.Do(t, s.run(func() bool {
			steps++
			return steps == 3
		}))
		if got := s.out.Values(); len(got) != i+1 {
			t.Fatalf("after %d versions the output is %q", i+1, got)
		}
	}
}
