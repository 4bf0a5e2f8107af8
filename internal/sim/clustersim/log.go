package clustersim

import (
	"errors"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// A taskLog is a model of a topology's task log: an append is refused unless it is of the newest incarnation of its task.
type taskLog struct {
	tasks  map[msgid.Alias]*taskState
	flight flight

	imported, flushing bool // a tuple of its savepoint was put on its way, and still is
}

// A taskState is what a log knows of one task.
type taskState struct {
	incarnation uint64
	appended    int
	consumed    uint64 // appends while faults happen: afterwards restore points must cease
	snapshot    bool
	last        time.Duration // of the last append
}

// Errors of a log.
var (
	errConflict = errors.New("clustersim: another incarnation has begun meanwhile")
	errGone     = errors.New("clustersim: the log is gone")
	errFenced   = errors.New("clustersim: fenced by a newer incarnation")
	errDenied   = errors.New("clustersim: the permissions do not allow it")
)

// taskState returns what its log knows of a task, or nil.
func (w *World) taskState(i cluster.Instance, alias msgid.Alias) *taskState {
	if l := w.logs[i]; l != nil {
		return l.tasks[alias]
	}
	return nil
}

// incarnation returns the newest incarnation of a task.
func (w *World) incarnation(i cluster.Instance, alias msgid.Alias) uint64 {
	if s := w.taskState(i, alias); s != nil {
		return s.incarnation
	}
	return 0
}

// beginTask begins the next incarnation of a task, if none has begun since it was read.
func (w *World) beginTask(i cluster.Instance, alias msgid.Alias, before uint64) (uint64, error) {
	l := w.logs[i]
	if l == nil {
		return 0, errGone
	}
	s := l.tasks[alias]
	if s == nil {
		s = &taskState{}
		l.tasks[alias] = s
	}
	if s.incarnation != before {
		return 0, errConflict
	}
	s.incarnation++
	s.last = w.now
	return s.incarnation, nil
}

// appendTask appends a record of an incarnation. It returns how many there are.
func (w *World) appendTask(i cluster.Instance, alias msgid.Alias, incarnation uint64) (int, error) {
	s := w.taskState(i, alias)
	if s == nil {
		return 0, errGone
	}
	if s.incarnation != incarnation && !w.bug(NoLogFence) {
		w.result.Fenced++
		return 0, errFenced
	}
	if s.incarnation != incarnation {
		w.violate("I4", "incarnation %d of task %v of %s commits, but %d has begun", incarnation, alias, i, s.incarnation)
	}
	s.appended++
	if w.faulty {
		s.consumed++
	}
	s.last, s.snapshot = w.now, true
	return s.appended, nil
}
