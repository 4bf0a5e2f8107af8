package core

import (
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// A Desired is the record's content for one slot of this host.
type Desired struct {
	Record    *cluster.Record
	Revision  uint64
	Placement *cluster.Placement
}

// DesiredBy returns the slots that a change desires of a supervisor. A record that is gone, or done, asks for nothing.
func DesiredBy(c *cluster.Change, supervisor string) map[cluster.WorkerSlot]*Desired {
	wants := map[cluster.WorkerSlot]*Desired{}
	if c.Record == nil || !c.Record.Status.Running() {
		return wants
	}
	for i := range c.Record.Placement {
		p := &c.Record.Placement[i]
		slot := c.Record.WorkerSlot(p)
		if p.Supervisor != supervisor || slot.Check() != nil {
			continue
		}
		wants[slot] = &Desired{Record: c.Record, Revision: c.Revision, Placement: p}
	}
	return wants
}

// Assignment returns the worker's tasks and their circumstances. Lost is how its last process ended, if it was here.
func (w *Desired) Assignment(lost *cluster.Loss) *cluster.Assignment {
	r := w.Record
	if lost == nil || w.Placement.Lost != nil && w.Placement.Lost.DetectedAt.After(lost.DetectedAt) {
		lost = w.Placement.Lost
	}
	return &cluster.Assignment{
		Instance: r.Instance, Revision: w.Revision, Epoch: r.Epoch, Tasks: w.Placement.Tasks,
		Active: r.Status == cluster.Active, Quiesce: r.Rescale != nil || r.Drain != nil,
		Format: r.Written.Format, Trial: r.Trial(), Changed: r.Writer != "", Level: r.Level, Revivals: r.Revivals, Lost: lost,
	}
}

// Tasks returns the names of the tasks, sorted.
func (w *Desired) Tasks() []string { return Names(w.Placement.Tasks) }

// Names returns the names of tasks, sorted.
func Names(tasks []msgid.Alias) []string {
	all := make([]string, len(tasks))
	for i, t := range tasks {
		all[i] = t.String()
	}
	slices.Sort(all)
	return all
}

// String lists the tasks.
func (w *Desired) String() string { return strings.Join(w.Tasks(), " ") }

// A Login says for which tasks and time a worker's credentials are. They themselves are the caller's.
type Login struct {
	Tasks  []string  `json:"tasks"` // that its permissions are for, sorted
	Issued time.Time `json:"issued"`
	Until  time.Time `json:"until,omitzero"` // zero: for ever
}

// Covers reports whether a worker of these tasks can use it for a while.
func (l *Login) Covers(tasks []string, now time.Time) bool {
	return l != nil && slices.Equal(l.Tasks, tasks) && (l.Until.IsZero() || now.Add(time.Second).Before(l.Until))
}

// Old reports whether half its time is over.
func (l *Login) Old(now time.Time) bool {
	return l != nil && !l.Until.IsZero() && now.Sub(l.Issued) > l.Until.Sub(l.Issued)/2
}
