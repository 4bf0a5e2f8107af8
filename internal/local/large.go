package local

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A room is the store of the embedded server, in bytes.
type room struct {
	used, limit atomic.Int64
	account     int64 // on another server: what its limit left to the log at the start; 0: unknown
}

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

// findRoom prepares logRoom, if a source logs ahead.
func (r *run) findRoom(ctx context.Context) {
	if !slices.ContainsFunc(r.plan.Operators, func(o *topology.Operator) bool { return o.LogAhead }) {
		return
	}
	if r.server != nil {
		r.measureRoom()
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the user may not be allowed to ask
	defer cancel()
	account, err := jsapi.Client(r.nats.Control(), r.opt.Domain).AccountInfo(ctx)
	if err != nil {
		return
	}
	replicas := int64(max(1, r.log.Replicas()))
	tier, tiered := account.Tiers[fmt.Sprint("R", replicas)]
	limit := tier.Limits.MaxStore * replicas // that of a tier counts one replica
	if !tiered {
		tier, limit = account.Tier, account.Limits.MaxStore
	}
	if limit > 0 {
		r.room.account = max(1, (limit-int64(tier.Store))/replicas)
	}
}

// logRoom returns task.Config.LogRoom for a log with a limit of its own, or 0.
func (r *run) logRoom(own int64) func() int64 {
	return func() int64 {
		if own > 0 {
			return own
		}
		if used, free, known := r.disk(); known {
			return max(1, min(used+free, 3*free)) // the sources' third is no more than what stays free
		}
		return r.room.account
	}
}
