package local

import (
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A room is the store of the embedded server, in bytes.
type room struct{ used, limit atomic.Int64 }

// keepState adds to a task's options where its state lives, and what limits it.
func (r *run) keepState(t *topology.Task, o *executor.Options) {
	o.KeepStandby = t.Operator.Standby
	if dir := r.stateDir(); dir != "" {
		o.Config.StateDir = filepath.Join(dir, t.Alias.String())
	}
	if r.server != nil {
		o.LogRoom = func() (used, limit int64) { return r.room.used.Load(), r.room.limit.Load() }
		o.MoreRoom = "make room on the disk of " + r.server.Dir() + ", or move the directory to a larger disk"
	}
}

// stateDir returns the directory with those of the tasks; "": each takes a temporary one.
func (r *run) stateDir() string {
	switch {
	case r.opt.StateDir != "":
		return filepath.Join(r.opt.StateDir, r.opt.Prefix+"-"+r.plan.Name)
	case r.server != nil:
		return filepath.Join(r.server.Dir(), "state", r.opt.Prefix+"-"+r.plan.Name)
	}
	return ""
}

// dropLocalState removes the directories of tasks that an earlier plan had on disk.
func (r *run) dropLocalState() {
	entries, _ := os.ReadDir(r.stateDir())
	for _, e := range entries {
		alias, err := msgid.ParseAlias(e.Name())
		if err == nil && e.IsDir() && !slices.ContainsFunc(r.plan.Tasks, func(t *topology.Task) bool { return t.Alias == alias && t.Operator.Disk != nil }) {
			_ = os.RemoveAll(filepath.Join(r.stateDir(), e.Name())) // else it only takes room
		}
	}
}

func (r *run) measureRoom() {
	if r.server == nil || r.storeError() != nil {
		return
	}
	free, known := capacity.FreeDisk(r.server.Dir())
	if used, err := r.server.Stored(); err == nil && known {
		r.room.used.Store(used)
		r.room.limit.Store(used + free)
	}
}
