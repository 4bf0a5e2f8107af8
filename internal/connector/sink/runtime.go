package sink

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
)

// An Output is the I/O of one task of a sink. Its methods are called on the task's goroutine.
type Output interface {
	// Checkpoint returns the sink's own part of a snapshot. A pending task must change nothing.
	Checkpoint() ([]byte, error)
	// Recover goes on from that. The task may have another lasting name than before the call.
	Recover(snapshot []byte) error
	// Save sets Run and More for a savepoint, and returns the mark of the task's own cell; nil if the
	// sink keeps no position. The task is not pending, and may go on.
	Save(into *Saved) (mark *string, err error)
	// Load is Recover for what each task of the earlier plan has saved.
	Load(saved []Saved) error
	// Survey reads the task's cells and passes them to Judge. The earlier job may yet go on.
	Survey(ctx context.Context) error
	// Seize makes the task the owner of its cells, and returns their new marks. It must fail for a
	// cell that has changed since Survey, and may be repeated by the next incarnation.
	Seize(ctx context.Context) (marks map[int]string, err error)
}

// Methods are what a task, or a user's wrapper, looks for in the writer of any sink. A generic shell
// embeds such an interface and not its core, whose methods would all be compiled again for each type.
type Methods interface {
	bolt.Preparer
	bolt.Verifier
	bolt.Snapshotter
	io.Closer
	savepoint.Carrier
	savepoint.Named
	gather.Capable
}

// A Runtime takes one task's Output through snapshots, savepoints and takeovers.
type Runtime struct {
	lineage

	kind     string
	task     bolt.Task
	move     gather.Move
	out      Output
	can      Capabilities
	staging  bool // the output is a Stager
	moved    bool
	surveyed bool
	void     bool // see Void
	occupied bool // see Capabilities.Occupy
	blind    bool // see errBlind
	remedies Remedies

	astray atomic.Bool // its position is of other tuples than the task gets

	away    error          // see Away
	answers map[int]answer // by cell in doubt
	refusal error          // see Refuse
}

// A lineage is what a task knows of the plans before its own. It is in its snapshots if it has moved.
type lineage struct {
	Name string `json:"name"`       // of the step, at first
	Run  uint64 `json:"run,string"` // of a task that has moved
	// Floor is the incarnation of the savepoint that it began from.
	Floor msgid.Incarnation `json:"floor,omitempty"`
	// Marks are by cell. Of a pending task they are the savepoint's, of another one those of its retired cells.
	Marks   map[int]string `json:"marks,omitempty"`
	Pending *Terms         `json:"pending,omitempty"`
	// Doubts are by cell, also those of other tasks. Origins are gather.Outage's, in a snapshot.
	Doubts  map[int]*Doubt `json:"doubts,omitempty"`
	Origins gather.Origins `json:"origins,omitempty"`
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
	// Away is set if the output was down at the savepoint, so that no probation waits for it.
	Away bool `json:"away,omitempty"`
	// Waived are the doubts that Again has ended, by cell. They only keep its warnings true.
	Waived map[int]*Doubt `json:"waived,omitempty"`
}

// Attach is called in the sink's Prepare. Only a sink of the same kind can load what this one saves.
func (r *Runtime) Attach(ctx bolt.Context, kind string, out Output) {
	t := ctx.Task()
	t.Job = cmp.Or(t.Job, t.Topology)
	*r = Runtime{lineage: lineage{Name: t.Alias.Operator}, kind: kind, task: t, out: out, move: gather.Adopt(ctx, t.Alias.Operator, r)}
	r.can = capabilitiesOf(out)
	m := &r.move
	r.blind = m.Here == nil && t.Strategy.KeepsIDs() && r.RefusesRisks()
	if r.answers = map[int]answer{}; m.Outage == nil {
		m.Outage = &gather.Outage{Context: context.Background(), Parked: func() bool { return false }}
	}
	// The names tell it too, behind a wrapper that passes on a context of its own.
	if r.moved = m.Begins || t.Job != t.Topology; m.Begins || r.moved && t.Run != 0 {
		r.Run, r.Floor, r.Pending = t.Run, m.Incarnation, &Terms{Again: m.Again, New: true}
		if !m.Dropped {
			r.Pending.UpTo = m.Incarnation
		}
	}
}

// Moved reports whether the task is not of the job's first plan.
func (r *Runtime) Moved() bool { return r.moved }

// First reports whether the task is the first incarnation after a savepoint.
func (r *Runtime) First() bool { return r.move.Begins && r.task.Incarnation == r.move.Incarnation+1 }

// BySinkKey is gather.Move.BySinkKey.
func (r *Runtime) BySinkKey() bool { return r.move.BySinkKey }

// Clean is gather.Move.Clean.
func (r *Runtime) Clean() bool { return r.move.Clean }

// OnProbation reports whether the earlier job may yet go on.
func (r *Runtime) OnProbation() bool { return r.move.Probation() }

// RefusesRisks is that of the task's rules.
func (r *Runtime) RefusesRisks() bool { return rules.Rules(r.task.Rules).RefusesRisks() }

// WhenIdle is that of gather.Move. It does nothing without a task.
func (r *Runtime) WhenIdle(f func(context.Context) error) {
	if r.move.WhenIdle != nil {
		r.move.WhenIdle(f)
	}
}

// Warn writes a warning to the log of the run, with the attributes of log/slog. Any goroutine may call it.
func (r *Runtime) Warn(text string, attrs ...any) { r.move.Run.Warn(text, attrs...) }

// Notice warns the user. Any goroutine may call it.
func (r *Runtime) Notice(text string) {
	if r.move.Notice == nil {
		r.Warn(terminal.Line(text))
		return
	}
	r.move.Notice(text)
}

// BadRows is that of gather.Move.
func (r *Runtime) BadRows(n int, first error) {
	if r.move.BadRows != nil {
		r.move.BadRows(n, first)
	}
}

// Task returns the task under its lasting name.
func (r *Runtime) Task() bolt.Task { return r.TaskOf(r.task.Alias.Index) }

// TaskOf is Task for any cell.
func (r *Runtime) TaskOf(cell int) bolt.Task {
	t := r.task
	t.Topology, t.Alias, t.Parallel = t.Job, msgid.Alias{Operator: r.Name, Index: cell}, max(t.Parallel, cell+1)
	return t
}

// Tasks returns how many the sink has.
func (r *Runtime) Tasks() int { return max(1, r.task.Parallel) }

// Inspect implements gather.Heir.
func (r *Runtime) Inspect(ctx context.Context) error {
	r.planOccupation()
	return r.inspect(ctx)
}

func (r *Runtime) inspect(ctx context.Context) (err error) {
	if r.Pending == nil {
		return nil
	}
	if r.can.Recall != nil {
		err = r.Try(ctx, r.out.Survey)
	} else {
		err = r.out.Survey(ctx)
	}
	if err != nil || r.Away() {
		return err
	}
	if err = r.checkAnswers(); r.refusal != nil && r.Parked() {
		r.stayAway(r.refusal)
	}
	if r.surveyed = err == nil; r.mustRecord() {
		r.move.Outage.Doubtful = true
	}
	return err
}

// TakeOver implements gather.Heir.
func (r *Runtime) TakeOver(ctx context.Context) error {
	if r.Pending == nil {
		return nil
	}
	if !r.surveyed {
		if err := r.inspect(ctx); err != nil {
			return err
		}
	}
	if err := cmp.Or(r.away, r.refusal); err != nil {
		return err
	}
	if r.mustRecord() {
		r.resolve()
		return gather.ErrUnrecorded
	}
	marks, err := r.out.Seize(ctx)
	if err == nil {
		delete(marks, r.task.Alias.Index)
		r.Pending, r.Marks, r.Doubts = nil, marks, nil
		// A pending task knows nothing of what its own run publishes, so a log must not rest on its snapshot.
		if r.stages() && r.move.Changed != nil {
			r.move.Changed()
		}
	}
	return err
}

// Own precedes each value, since the task cannot reach a sink whose wrapper passes on a context of
// its own.
func (r *Runtime) Own(ctx context.Context) error {
	if r.blind {
		return errBlind
	}
	return notTheValue(r.TakeOver(ctx))
}

// notTheValue keeps a policy for errors from giving a value up for an error of the output.
func notTheValue(err error) error {
	if err == nil || bolt.IsPermanent(err) {
		return err
	}
	return bolt.Outage(err)
}

// Saved is what one task puts into a savepoint.
type Saved struct {
	Version int    `json:"version"`
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	// Marks are by cell; nil if the sink keeps no position.
	Marks map[int]string  `json:"marks,omitempty"`
	Run   uint64          `json:"run,omitempty,string"`
	More  json.RawMessage `json:"more,omitempty"` // the sink's own
	// Known is that of a Witness.
	Known []byte `json:"known,omitempty"`
	// Away is set if the output was down. Doubts are by cell.
	Away   bool           `json:"away,omitempty"`
	Doubts map[int]*Doubt `json:"doubts,omitempty"`
}

// noteOf returns the text that any of the tasks has left as More.
func noteOf(all []Saved) (text string) {
	for _, was := range all {
		_ = json.Unmarshal(was.More, &text) // it may have none
	}
	return text
}

// Leave implements savepoint.Carrier.
func (r *Runtime) Leave() ([]byte, error) {
	if r.Pending != nil && r.OnProbation() {
		return nil, r.Unsettled()
	}
	left := Saved{Version: stored.Lineage, Kind: r.kind, Name: r.Name}
	switch {
	case r.Away():
		if err := r.recall(&left); err != nil {
			return nil, err
		}
		return json.Marshal(left)
	case r.move.Outage.Doubtful:
		return nil, r.Unsettled()
	}
	if err := r.TakeOver(context.Background()); err != nil {
		return nil, err
	}
	mark, err := r.out.Save(&left)
	if err != nil {
		return nil, err
	}
	if mark != nil {
		left.Marks = map[int]string{r.task.Alias.Index: *mark}
		maps.Copy(left.Marks, r.Marks)
	}
	return json.Marshal(left)
}

// Unsettled is the error of Save for a sink that has not written all that it has taken.
func (r *Runtime) Unsettled() error {
	return fmt.Errorf("task %v has not finished writing: try again", r.task.Alias)
}

// Enter implements savepoint.Carrier.
func (r *Runtime) Enter(left [][]byte, again bool) error {
	all := make([]Saved, len(left))
	r.moved, r.Run, r.Marks = true, r.task.Run, map[int]string{}
	r.Pending = &Terms{Again: again, UpTo: r.move.Incarnation, Waived: map[int]*Doubt{}}
	for i, text := range left {
		was := &all[i]
		switch err := json.Unmarshal(text, was); {
		case err == nil && was.Version > stored.Lineage:
			return bolt.Permanent(&stored.NewerError{What: "the position of the sink"})
		case err != nil || was.Kind != r.kind || !msgid.ValidName(was.Name):
			return bolt.Permanent(fmt.Errorf("the state of sink %q is that of another kind of sink (%.40q, now %q): begin it afresh with --drop-state %[1]s",
				r.task.Alias.Operator, was.Kind, r.kind))
		}
		r.Name, r.Pending.New = was.Name, was.Marks == nil
		if maps.Copy(r.Marks, was.Marks); i == 0 || was.Run < r.Pending.Since {
			r.Pending.Since = was.Run
		}
		if err := r.enterDoubts(was); err != nil {
			return err
		}
	}
	return r.out.Load(all)
}

// LastingName implements savepoint.Named.
func (r *Runtime) LastingName() string { return r.Name }

// envelope begins the snapshot of a task that has moved, and no other one. A version, the lineage as a line
// of JSON, and the sink's own snapshot follow.
const envelope = '@'

// Snapshot implements bolt.Snapshotter.
func (r *Runtime) Snapshot() ([]byte, error) {
	own, err := r.out.Checkpoint()
	if !r.moved || err != nil {
		return own, err
	}
	r.Origins = r.move.Outage.Origins
	text, err := json.Marshal(&r.lineage)
	return slices.Concat([]byte{envelope, stored.Lineage}, text, []byte{'\n'}, own), err
}

// Restore implements bolt.Snapshotter.
func (r *Runtime) Restore(data []byte) error {
	step := r.task.Alias.Operator
	if r.move.Begins {
		return bolt.Permanent(fmt.Errorf("sink %q is given the snapshot of another plan, by a writer that wraps it: begin it afresh with --drop-state %[1]s", step))
	}
	if len(data) < 2 || data[0] != envelope {
		r.moved, r.Pending = false, nil
		return r.out.Recover(data)
	}
	if data[1] > stored.Lineage {
		return bolt.Permanent(&stored.NewerError{What: "the snapshot of the sink"})
	}
	text, own, _ := bytes.Cut(data[2:], []byte{'\n'})
	r.moved, r.Marks, r.Pending = true, nil, nil
	if err := json.Unmarshal(text, &r.lineage); err != nil || !msgid.ValidName(r.Name) {
		return bolt.Permanent(fmt.Errorf("the snapshot %.100q is not one of sink %q", text, step))
	}
	r.move.Outage.Origins = r.Origins
	return r.out.Recover(own)
}
