package web

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
)

// A stepRow is the state of one step in all tasks of its operator.
type stepRow struct {
	view.StepState
	Operator string
	Keyed    bool // else it is an operator without keyed state
	Tasks    int
	Disk     int64     // bytes on the disks of its operator
	Shared   bool      // other steps have a part of Disk
	Largest  int       // bytes, in one task
	Oldest   time.Time // of the last snapshots of the tasks
	Unknown  int       // tasks that have stored none in their present process
}

func (m *moment) hasState() bool {
	return m.Topology.Status == cluster.Failed || slices.ContainsFunc(m.Tasks, func(t view.Task) bool { return t.StateBytes > 0 || !t.SnapshotAt.IsZero() })
}

// steps returns a row for each step with keyed state, and one for each other operator that stores snapshots.
func (m *moment) steps() (all []stepRow) {
	for i := range m.Topology.Operators {
		o := &m.Topology.Operators[i]
		whole := stepRow{StepState: view.StepState{Step: o.Name}, Operator: o.Name, Tasks: o.Tasks}
		for _, t := range m.tasks[o.Name] {
			if whole.Disk += t.StateDiskBytes; t.SnapshotAt.IsZero() {
				whole.Unknown++
			} else if whole.Oldest.IsZero() || t.SnapshotAt.Before(whole.Oldest) {
				whole.Oldest = t.SnapshotAt
			}
		}
		var rows []stepRow
		for _, t := range m.tasks[o.Name] {
			for _, s := range t.Steps {
				at := slices.IndexFunc(rows, func(r stepRow) bool { return r.Step == s.Step })
				if at < 0 {
					at, rows = len(rows), append(rows, whole)
				}
				r := &rows[at]
				r.Step, r.Keyed, r.Keys, r.Bytes, r.Largest = s.Step, true, r.Keys+s.Keys, r.Bytes+s.Bytes, max(r.Largest, s.Bytes)
			}
		}
		if len(rows) == 0 && !whole.Oldest.IsZero() {
			rows = append(rows, whole)
		}
		for i := range rows {
			rows[i].Shared = len(rows) > 1
		}
		all = append(all, rows...)
	}
	return all
}
