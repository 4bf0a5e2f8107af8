package lineage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A Lineage is what one task of a sink knows of the plans before its own. Its exported fields are part
// of the snapshots of a task that has moved.
type Lineage struct {
	Name string `json:"name"`       // of the step, at first
	Run  uint64 `json:"run,string"` // of a task that has moved
	// Floor is the incarnation of the savepoint that it began from.
	Floor msgid.Incarnation `json:"floor,omitempty"`
	// Marks are by cell. Of a pending task they are the savepoint's, of another one those of its retired cells.
	Marks   map[int]string `json:"marks,omitempty"`
	Pending *Terms         `json:"pending,omitempty"`

	kind  string
	task  bolt.Task
	move  gather.Move
	heir  gather.Heir
	moved bool
}

// Terms say what a pending task accepts.
type Terms struct {
	Again bool `json:"again,omitempty"` // anything
	// New is set if the savepoint has no marks. The task then accepts cells that incarnations up to UpTo have
	// written: the sink was removed from the job, and is added again.
	New  bool              `json:"new,omitempty"`
	UpTo msgid.Incarnation `json:"upTo,omitempty"`
	// Since is the earliest run of the tasks that have left, if the sink knows it.
	Since uint64 `json:"since,omitempty,string"`
}

// Prepare is called in the sink's Prepare. Only a sink of the same kind can go on from what this one leaves.
func (l *Lineage) Prepare(ctx bolt.Context, kind string, heir gather.Heir) {
	t := ctx.Task()
	t.Job = cmp.Or(t.Job, t.Topology)
	*l = Lineage{Name: t.Alias.Operator, kind: kind, task: t, heir: heir, move: gather.Adopt(ctx, t.Alias.Operator, heir)}
	m := &l.move
	// The names tell it too, behind a wrapper that passes on a context of its own.
	if l.moved = m.Begins || t.Job != t.Topology; m.Begins || l.moved && t.Run != 0 {
		l.Run, l.Floor, l.Pending = t.Run, m.Incarnation, &Terms{Again: m.Again, New: true}
		if !m.Dropped {
			l.Pending.UpTo = m.Incarnation
		}
	}
}

// Moved reports whether the task is not of the job's first plan.
func (l *Lineage) Moved() bool { return l.moved }

// First reports whether the task is the first incarnation after a savepoint.
func (l *Lineage) First() bool { return l.move.Begins && l.task.Incarnation == l.move.Incarnation+1 }

// OnProbation reports whether the earlier job may yet go on.
func (l *Lineage) OnProbation() bool { return l.move.Probation() }

// Task returns the task under its lasting name.
func (l *Lineage) Task() bolt.Task { return l.TaskOf(l.task.Alias.Index) }

// TaskOf is Task for any cell.
func (l *Lineage) TaskOf(cell int) bolt.Task {
	t := l.task
	t.Topology, t.Alias, t.Parallel = t.Job, msgid.Alias{Operator: l.Name, Index: cell}, max(t.Parallel, cell+1)
	return t
}

// Tasks returns how many the sink has.
func (l *Lineage) Tasks() int { return max(1, l.task.Parallel) }

// Has reports whether a cell is this task's.
func (l *Lineage) Has(cell int) bool { return cell%l.Tasks() == l.task.Alias.Index }

// Cells returns the task's own cell, and then its others among some marks.
func (l *Lineage) Cells(marks ...map[int]string) []int {
	cells := []int{l.task.Alias.Index}
	for _, m := range marks {
		cells = slices.AppendSeq(cells, maps.Keys(m))
	}
	slices.Sort(cells)
	return slices.DeleteFunc(slices.Compact(cells), func(cell int) bool { return !l.Has(cell) })
}

// Taken notes that the task has taken these cells over, and that each has a mark now.
func (l *Lineage) Taken(cells []int, mark func(cell int) string) {
	l.Pending, l.Marks = nil, map[int]string{}
	for _, cell := range cells {
		if cell != l.task.Alias.Index {
			l.Marks[cell] = mark(cell)
		}
	}
}

// A Legacy is what one task leaves.
type Legacy struct {
	Version int    `json:"version"`
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	// Marks are by cell; nil if the sink keeps no position.
	Marks map[int]string  `json:"marks,omitempty"`
	Run   uint64          `json:"run,omitempty,string"`
	More  json.RawMessage `json:"more,omitempty"` // the sink's own
}

// Leave implements savepoint.Carrier. Own is called when the task is not pending. It sets Run and More, and
// returns the mark of the task's own cell, if there is one.
func (l *Lineage) Leave(own func(*Legacy) (mark *string, err error)) ([]byte, error) {
	if l.Pending != nil {
		if l.OnProbation() {
			return nil, l.Unsettled()
		}
		if err := l.heir.TakeOver(context.Background()); err != nil {
			return nil, err
		}
	}
	left := Legacy{Version: stored.Lineage, Kind: l.kind, Name: l.Name}
	mark, err := own(&left)
	if err != nil {
		return nil, err
	}
	if mark != nil {
		left.Marks = map[int]string{l.task.Alias.Index: *mark}
		maps.Copy(left.Marks, l.Marks)
	}
	return json.Marshal(left)
}

// Unsettled is the error of Leave for a sink that has not written all that it has taken.
func (l *Lineage) Unsettled() error {
	return fmt.Errorf("task %v has not finished writing: try again", l.task.Alias)
}

// Enter implements savepoint.Carrier, and returns what it has read.
func (l *Lineage) Enter(left [][]byte, again bool) ([]Legacy, error) {
	all := make([]Legacy, len(left))
	l.moved, l.Run, l.Marks = true, l.task.Run, map[int]string{}
	l.Pending = &Terms{Again: again, UpTo: l.move.Incarnation}
	for i, text := range left {
		was := &all[i]
		switch err := json.Unmarshal(text, was); {
		case err == nil && was.Version > stored.Lineage:
			return nil, bolt.Permanent(&stored.NewerError{What: "the position of the sink"})
		case err != nil || was.Kind != l.kind || !msgid.ValidName(was.Name):
			return nil, bolt.Permanent(fmt.Errorf("the state of sink %q is that of another kind of sink (%.40q, now %q): begin it afresh with --drop-state %[1]s",
				l.task.Alias.Operator, was.Kind, l.kind))
		}
		l.Name, l.Pending.New = was.Name, was.Marks == nil
		if maps.Copy(l.Marks, was.Marks); i == 0 || was.Run < l.Pending.Since {
			l.Pending.Since = was.Run
		}
	}
	return all, nil
}

// LastingName implements savepoint.Named.
func (l *Lineage) LastingName() string { return l.Name }

// envelope begins the snapshot of a task that has moved, and no other one. A version, the Lineage as a line
// of JSON, and the sink's own snapshot follow.
const envelope = '@'

// Wrap returns the snapshot of the task, given the sink's own.
func (l *Lineage) Wrap(own []byte, err error) ([]byte, error) {
	if !l.moved || err != nil {
		return own, err
	}
	text, err := json.Marshal(l)
	return slices.Concat([]byte{envelope, stored.Lineage}, text, []byte{'\n'}, own), err
}

// Unwrap restores from the result of Wrap, and returns the sink's own snapshot.
func (l *Lineage) Unwrap(data []byte) (own []byte, err error) {
	step := l.task.Alias.Operator
	if l.move.Begins {
		return nil, bolt.Permanent(fmt.Errorf("sink %q is given the snapshot of another plan, by a writer that wraps it: begin it afresh with --drop-state %[1]s", step))
	}
	if len(data) < 2 || data[0] != envelope {
		l.moved, l.Pending = false, nil
		return data, nil
	}
	if data[1] > stored.Lineage {
		return nil, bolt.Permanent(&stored.NewerError{What: "the snapshot of the sink"})
	}
	text, own, _ := bytes.Cut(data[2:], []byte{'\n'})
	l.moved, l.Marks, l.Pending = true, nil, nil
	if err := json.Unmarshal(text, l); err != nil || !msgid.ValidName(l.Name) {
		return nil, bolt.Permanent(fmt.Errorf("the snapshot %.100q is not one of sink %q", text, step))
	}
	return own, nil
}
