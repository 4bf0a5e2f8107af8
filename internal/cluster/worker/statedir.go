package worker

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/askback/askback/msgid"
)

// pruneState removes the files of the tasks that the worker neither runs nor follows any more. They
// get another name first, since the task may return before they are gone.
func (w *worker) pruneState() {
	root, a := w.launch.StateDir, w.core.Assignment()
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
