//go:build unix

package files

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// The tasks of a cluster keep the files that they have from release 0.2. Once their state moves, one has all.
func TestClusterGoesOnFromRelease02(t *testing.T) {
	h := &history{t: t, ctx: t.Context(), root: t.TempDir(), inCluster: true, rules: rules.Sixth}
	defer h.kill()
	h.source = Follow(format.Text(), filepath.Join(h.root, "*.log"))
	h.source.set.Poll = true
	for range 3 {
		h.tasks = append(h.tasks, &modelTask{Task: reading.TaskOf(t.Context()), of: h})
	}
	var want []string
	round := func(files, readers int) {
		t.Helper()
		for i := range files {
			want = append(want, fmt.Sprint("line ", len(want)))
			f := must.Get(os.OpenFile(filepath.Join(h.root, fmt.Sprint("app", i, ".log")), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
			must.Get(fmt.Fprintln(f, want[len(want)-1]))
			must.Do(t, f.Close())
		}
		h.reports = nil
		h.catchUp()
		if got := slices.Sorted(slices.Values(h.out)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Fatalf("with %d files: got %q", files, got)
		}
		have := map[int]bool{}
		for i, task := range h.tasks {
			source.Inspect(append([]byte{0}, task.snapshot...), func(string, json.RawMessage, bool) { have[i] = true })
		}
		if len(have) != readers {
			t.Fatalf("with %d files: the tasks %v read, want %d; warnings: %q", files, have, readers, h.said())
		}
	}
	round(12, 3)
	h.kill()
	h.rules = rules.Latest
	round(16, 3)
	h.rescale(3, true)
	round(20, 1)
	h.rescale(1, true)
	round(22, 1)
	h.rescale(3, false)
	round(24, 3)
}
