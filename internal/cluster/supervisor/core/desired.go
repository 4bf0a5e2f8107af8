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

// DesiredBy returns the slots that a change desires of a supervisor. A record that is gone, done or of another runtime
// asks for nothing.
func DesiredBy(c *cluster.Change, supervisor string) map[cluster.WorkerSlot]*Desired {
	wants := map[cluster.WorkerSlot]*Desired{}
	for _, r := range instances(c.Record) {
		for i := range r.Placement {
			p := &r.Placement[i]
			if slot := r.WorkerSlot(p); p.Supervisor == supervisor && slot.Check() == nil {
				wants[slot] = &Desired{Record: r, Revision: c.Revision, Placement: p}
			}
		}
	}
	return wants
}

// instances returns a record for each instance of a topology that has workers: two during a handover.
func instances(r *cluster.Record) []*cluster.Record {
	if r == nil || !r.HasWorkers() {
		return nil
	}
	if next := r.Successor(); next != nil && next.Check(r.Instance.Name()) == nil {
		return []*cluster.Record{r, next}
	}
	return []*cluster.Record{r}
}

// Assignment returns the worker's tasks and their circumstances. Lost is how its last process ended, if it was here.
func (w *Desired) Assignment(lost *cluster.Loss) *cluster.Assignment {
	r := w.Record
	if lost == nil || w.Placement.Lost != nil && w.Placement.Lost.DetectedAt.After(lost.DetectedAt) {
		lost = w.Placement.Lost
	}
	life := r.Lifecycle()
	a := &cluster.Assignment{
		Instance: r.Instance, Revision: w.Revision, Epoch: r.Epoch, Tasks: w.Placement.Tasks,
		Active: r.Status == cluster.Active, Quiesce: life.Pauses(), Routine: life.Routine() && life.Pauses(), Parked: life.Parked(),
		Start: r.Start, Export: r.Handover.Export(), Bundled: r.Bundled(), Skips: r.Skips,
		Format: r.Written.Format, Trial: life.Trial(), Changed: r.Writer != "", Level: r.Level, Revivals: r.Revivals, Lost: lost,
	}
	if a.Standbys = w.Placement.Followed(); len(a.Tasks) == 0 {
		a.Export = nil
	}
	return a
}

// parksMore reports whether a task of the slot has become parked: its process may live now.
func (w *Desired) parksMore(than *Desired) bool {
	return slices.ContainsFunc(w.Placement.Tasks, func(t msgid.Alias) bool {
		return w.Record.Parked.Has(t.Operator) && !than.Record.Parked.Has(t.Operator)
	})
}

// Tasks returns the names of the tasks that the worker needs permissions for, sorted.
func (w *Desired) Tasks() []string { return Names(w.Placement.Held()) }

// Names returns the names of tasks, sorted.
func Names(tasks []msgid.Alias) []string {
	all := make([]string, len(tasks))
	for i, t := range tasks {
		all[i] = t.String()
	}
	slices.Sort(all)
	return all
}

// String lists the tasks and the standbys.
func (w *Desired) String() string {
	all := Names(w.Placement.Tasks)
	for _, name := range Names(w.Placement.Followed()) {
		all = append(all, name+" (standby)")
	}
	return strings.Join(all, " ")
}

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
