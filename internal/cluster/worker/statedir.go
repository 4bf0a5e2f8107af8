package worker

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/askback/askback/msgid"
)

// stateRoot returns the directory with one for each task. A supervisor of an earlier release names
// none, but the working directory that it gives a worker lasts as long.
func (w *worker) stateRoot() string { return cmp.Or(w.launch.StateDir, "askback-state") }

// pruneState removes the files of the tasks that the worker neither runs nor follows any more. They
// get another name first, since the task may return before they are gone.
func (w *worker) pruneState() {
	root, a := w.stateRoot(), w.core.Assignment()
	entries, _ := os.ReadDir(root)
	for _, e := range entries {
		path := filepath.Join(root, e.Name())
		if alias, err := msgid.ParseAlias(e.Name()); err == nil {
			used := w.members[alias] != nil || w.standbys[alias] != nil || slices.Contains(a.Tasks, alias) || slices.Contains(a.Standbys, alias)
			gone := filepath.Join(root, rand.Text()+".gone")
			if used || os.Rename(path, gone) != nil {
				continue
			}
			path = gone
		}
		if filepath.Ext(path) != ".gone" {
			continue
		}
		w.group.Go(func() {
			if err := os.RemoveAll(path); err != nil {
				w.log.Warn("the state of a task that has left cannot be removed", zap.Error(err))
			}
		})
	}
}
