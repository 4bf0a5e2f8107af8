package executor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/capacity"
	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

// A warning is a limit that the task's state nears. The zero warning is none.
type warning struct {
	kind  health.Kind
	text  string
	since time.Time
}

// limits is what the process has and uses, in bytes. A limit of 0 is unknown.
type limits struct {
	heap, memory int64 // what the last collection has left
	bounded      bool  // by GOMEMLIMIT
	logged, room int64
	moreRoom     string
}

// The shares of its limit, in percent, from which a use is a warning; it ends at a tenth less. The
// collector lets the heap grow to twice what is live, unless it is bounded. The log must take a new
// base beside the old one and its changelog.
const (
	nearMemory  = 40
	nearBounded = 70
	nearRoom    = 80
	nearStored  = 35
)

// warn returns the warning that follows w. Only tasks with large state have one.
func (w warning) warn(t *status.Task, l limits, now time.Time) warning {
	near := func(kind health.Kind, used, limit, percent int64) bool {
		if w.kind == kind {
			percent -= percent / 10
		}
		return limit > 0 && used >= limit/100*percent
	}
	next, heap := warning{since: now}, int64(nearMemory)
	if l.bounded {
		heap = nearBounded
	}
	switch {
	case t.StateStoredBytes == 0:
		return warning{}
	case !t.StateOnDisk && near(health.Memory, l.heap, l.memory, heap):
		next.kind, next.text = health.Memory, fmt.Sprintf("has %s entries of state in memory, and its process holds %s of the %s that it may take, and garbage beside: "+
			"give it more memory, spread the step over more tasks and workers, let keys expire, or keep the state on disk with OnDisk",
			numeral.Grouped(t.StateKeys), numeral.Bytes(l.heap), numeral.Bytes(l.memory))
	case near(health.Room, l.logged, l.room, nearRoom) && t.StateStoredBytes >= l.room/1000, near(health.Room, t.StateStoredBytes, l.room, nearStored):
		next.kind, next.text = health.Room, fmt.Sprintf("has stored %s of state, and the task log holds %s of the %s that it has room for; "+
			"the job stands still when it is full: %s", numeral.Bytes(t.StateStoredBytes), numeral.Bytes(l.logged), numeral.Bytes(l.room), l.moreRoom)
	default:
		return warning{}
	}
	if next.kind == w.kind {
		next.since = w.since
	}
	return next
}

// limits returns those of the process. It costs nothing for a task without large state.
func (e *Executor) limits() (l limits) {
	if !e.large.Load() {
		return l
	}
	heap, bound := capacity.Heap()
	if l.heap, l.bounded = heap, bound > 0; e.opt.Memory != nil {
		l.memory = e.opt.Memory()
	}
	if l.memory == 0 {
		if l.memory = capacity.Memory(); l.bounded && (l.memory == 0 || bound < l.memory) {
			l.memory = bound
		}
	}
	if e.opt.LogRoom != nil {
		l.logged, l.room = e.opt.LogRoom()
		l.moreRoom = cmp.Or(e.opt.MoreRoom, "give it more with askback task-log "+e.opt.Config.Plan.Name+" SIZE")
	}
	return l
}
