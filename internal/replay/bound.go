package replay

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// bound finds the oldest cut from which all tasks can be restored, how far the task had come there, up to where its order is recorded,
// and where it halts.
func (r *replayed) bound(ctx context.Context, tasks []*topology.Task) error {
	for _, t := range tasks {
		reach, err := checkpoint.Reach(ctx, r.log, t.Alias, r.cfg.Continued)
		if err != nil {
			return err
		}
		r.from = max(r.from, reach)
	}
	newest := map[*topology.Task]*recovery.Status{}
	for _, t := range tasks {
		m, err := r.machine(ctx, t, 0)
		if err != nil {
			return err
		}
		newest[t] = m.Status()
		if m, err = r.machine(ctx, t, r.from); err != nil {
			return err
		}
		recorded, whole := m.Recorded()
		switch {
		case t == r.target:
			r.boundTarget(m.Status(), newest[t], recorded, whole)
		case t.Operator.Pessimism != topology.Optimistic:
			return fmt.Errorf("it descends from %v, whose operator is declared nondeterministic: what that one emitted cannot be made again", t.Alias)
		case !whole:
			return fmt.Errorf("it descends from %v, and the log does not hold the whole order in which that one consumed, since a record is damaged or was written by "+
				"an older Askback: let the topology run for longer, or again", t.Alias)
		}
	}
	if r.ends = newest[r.target].Finished; r.target.Operator.Spout == nil {
		r.sent(newest)
	}
	if r.To = total(r.until); r.To == r.From {
		return fmt.Errorf("%w after its only snapshot; let the topology run for longer", ErrNoRecord)
	}
	return nil
}

// boundTarget sets the bounds that follow from the task's own log.
func (r *replayed) boundTarget(first, newest *recovery.Status, recorded []msgid.Seq, whole bool) {
	began, end := first.Inputs, newest.Inputs
	if r.target.Operator.Spout != nil {
		began, end, recorded = first.Outputs, newest.Outputs, make([]msgid.Seq, len(first.Outputs))
	}
	for k := range began {
		recorded[k] = max(recorded[k], began[k].Seq)
		r.From += uint64(began[k].Seq)
		r.until = append(r.until, max(recorded[k], end[k].Seq))
	}
	if r.Recorded = total(recorded); whole {
		r.Recorded = total(r.until)
	}
}

// sent lets the task go on, beyond its own record, with what its sources had emitted for it at their newest snapshots: there may be the tuple at which
// it has failed.
func (r *replayed) sent(newest map[*topology.Task]*recovery.Status) {
	r.ends = true
	for i, in := range r.target.In {
		source := newest[in.Source]
		r.until[i] = max(r.until[i], source.Outputs[in.Out].Seq)
		r.ends = r.ends && source.Finished
	}
}

func total(at []msgid.Seq) (n uint64) {
	for _, seq := range at {
		n += uint64(seq)
	}
	return n
}

// machine returns the machine of a task as restored from the newest snapshot up to a position of the log; 0 is its end.
func (r *replayed) machine(ctx context.Context, t *topology.Task, until checkpoint.Pos) (recovery.Recorder, error) {
	h, err := checkpoint.Peek(ctx, r.log, t.Alias, checkpoint.Options{Until: until})
	if err != nil {
		return nil, err
	}
	m, err := task.ReadMachine(r.config(t), h)
	if err != nil {
		return nil, err
	}
	return m.(recovery.Recorder), nil
}

func (r *replayed) config(t *topology.Task) task.Config {
	c := task.Config{
		Plan: r.cfg.Plan, Task: t, Strategy: backtrack.New, FrameSize: r.cfg.FrameSize, Log: r.cfg.Logger, Hurry: true, ReadOnly: true, Replay: true, Rules: r.cfg.Rules,
		Instance: r.cfg.Instance, Job: r.cfg.Job, Start: r.cfg.Start, SaveFields: true,
		Settings: recovery.Config{SnapshotEvery: recovery.Tick(time.Hour.Milliseconds())}, // nobody will be restored from one
	}
	c.Skips = func() []string { return r.cfg.Skips }
	if t == r.target {
		c.Settings.Until = r.until
	}
	return c
}
