package worker_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback/msgid"
)

// A worker keeps the files of its tasks and standbys, and removes those of the others.
func TestStateDirs(t *testing.T) {
	s := newSite(t)
	l := s.launch(0, "count.0")
	l.StateDir, l.Assignment.Standbys = t.TempDir(), []msgid.Alias{alias("count", 1)}
	for _, name := range []string{"count.0", "count.1", "split.0", "half.gone"} {
		check(t, os.MkdirAll(filepath.Join(l.StateDir, name, "files"), 0o700))
	}
	left := func(standby msgid.Alias, want ...string) {
		t.Helper()
		s.until("the standby is ready, and only the files in use are left", func() bool {
			var names []string
			entries, _ := os.ReadDir(l.StateDir)
			for _, e := range entries {
				names = append(names, e.Name())
			}
			all := s.heartbeat(0).Standbys
			return slices.Equal(names, want) && len(all) == 1 && all[0].Alias == standby && all[0].Ready
		})
	}
	s.start(l)
	left(alias("count", 1), "count.0", "count.1")
	next := s.order(2)
	next.Standbys = l.Assignment.Tasks
	s.send(0, next)
	left(alias("count", 0), "count.0")
}
