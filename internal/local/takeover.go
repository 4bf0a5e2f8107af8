package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/topology"
)

// A run takes over a log that another program, or an earlier release, may have written. It changes the
// log's label only when it has shown that it can resume from there. Until then the earlier program,
// built with this release, can still resume.

// planOf returns the versions of a plan by stored format.
func planOf(p *topology.Plan) func(format int) uint64 {
	return func(format int) uint64 { return p.VersionUnder(int(rules.OfFormat(format))) }
}

// program names this program in the label of a log that outlives the run.
func (r *run) program() string {
	if !r.opt.Keeps() || build.Program() == "" {
		return ""
	}
	return build.Program() + r.opt.Faults.Arguments
}

// Writers name the program that has written a log and the one that opens it, each with its arguments and its plan.
type Writers struct {
	Last, Own string
	// Needed: the last one has left no savepoint, as after a kill, and this one differs or moves state.
	Needed bool
}

// tellWriters calls Config.OnWriters. The run has the lock of its directory.
func (r *run) tellWriters(ctx context.Context) error {
	if r.opt.OnWriters == nil || r.opt.DryRun || r.program() == "" {
		return nil
	}
	label := r.log.Label()
	w := Writers{Last: fmt.Sprintf("%s-%016x", label.Program, label.Plan), Own: fmt.Sprintf("%s-%016x", r.program(), r.plan.Version)}
	if other := r.log.OtherPlan(); other != nil {
		w.Last = other.Program + "-" + other.Made
	}
	logged, err := r.log.Tasks(ctx)
	if err != nil {
		return err
	}
	stop, err := r.log.Stopped(ctx)
	if err != nil {
		return err
	}
	life := r.log.Life()
	choices, err := r.unspent(life.Spent)
	if err != nil {
		return err
	}
	choices.Keep = nil // it needs no savepoint
	unsaved := (len(logged) > 0 || life.Instance != "") && stop.Parting == "" && !stop.Complete && life.Damage == ""
	w.Needed = unsaved && (w.Last != w.Own || !choices.IsZero()) && !choices.Restore && r.drains()
	return r.opt.OnWriters(w)
}

// follow makes the run work as the log's label says.
func (r *run) follow(ctx context.Context) error {
	r.found = r.log.Label()
	r.own = natslog.Label{Format: stored.Format, Plan: r.plan.Version, Messages: r.found.Messages, Layout: r.plan.Layout(), Program: r.program()}
	r.plan.Version = r.found.Messages
	if r.found.Format < stored.Format {
		if err := r.checkEarlier(ctx, r.found); err != nil {
			return err
		}
	}
	if err := r.stamp(ctx); err != nil {
		return err
	}
	if r.found == r.own && !r.intact || !r.drains() { // input is read at once
		r.noteStop(ctx, natslog.Stop{})
	}
	if r.found == r.own || r.drains() {
		return nil
	}
	err := r.relabel(ctx, r.own) // this strategy repeats nothing from its log
	r.found = r.own
	return err
}

// stamp raises the stamps of the directory and the log to the newest format. It comes just before the tasks start,
// so that a start which is rejected, or which has a kept program drain the log, does not shut out an earlier release.
func (r *run) stamp(ctx context.Context) error {
	if r.server != nil && r.opt.Dir != "" {
		if err := stored.StampDir(r.opt.Dir); err != nil {
			return err
		}
	}
	return r.insist(ctx, func() error { return r.log.Stamp(ctx) })
}

// takeOver gives the log this program's label, for Release, PutOff or Upgrade. It is drained, under
// the rules that it was written by.
func (r *run) takeOver(ctx context.Context, d lifecycle.Decision) error {
	if r.intact {
		r.intact = false
		r.tidy(ctx)
	}
	if !r.takenOver {
		r.tellUndrained()
		r.takenOver = true
	} else if d.Do != lifecycle.Upgrade {
		return nil
	}
	label := r.own
	if d.Do == lifecycle.PutOff {
		if r.draining() {
			return Classify(fmt.Errorf("topology %q is not drained: %s (without --drain), then stop it", r.plan.Name, d.Why), ErrNotDrained)
		}
		label.Format, label.Plan = r.found.Format, r.found.Plan
		r.onNotice(slog.LevelWarn, "log", d.Why+", then stop it and start it again")
	}
	if err := r.relabel(ctx, label); err != nil || d.Do != lifecycle.Upgrade {
		return err
	}
	r.opt.Log.Info("the log is drained, and upgraded", "from", r.found.Format, "to", label.Format)
	for _, t := range r.tasks {
		t.SetRules(rules.Latest)
	}
	return nil
}

// tellUndrained tells the user if another program has left the log without a drain. Of an earlier release that
// shows only if the tasks had work to repeat.
func (r *run) tellUndrained() {
	drained := r.stopped.Drained
	if r.found.Format < natslog.NotesStops {
		drained = r.all(func(i *executor.Info) bool { return i.Counters.Consumed == 0 })
	}
	if r.doubt().Certain && !drained {
		r.tell(slog.LevelInfo, Event{Kind: Undrained, Source: "log", Err: errors.New(lifecycle.Repeated)})
	}
}

// relabel gives the log this program's label. If only the program's name is missing, a later error is less
// exact, and no more.
func (r *run) relabel(ctx context.Context, to natslog.Label) error {
	if named := r.found; to == (natslog.Label{Format: named.Format, Plan: named.Plan, Messages: named.Messages, Layout: named.Layout, Program: to.Program}) {
		if err := r.log.Relabel(ctx, to); err != nil && ctx.Err() == nil {
			r.opt.Log.Warn("cannot note in the log which program writes it", "error", err)
		}
		return nil
	}
	err := r.insist(ctx, func() error { return r.log.Relabel(ctx, to) })
	if ctx.Err() != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return fmt.Errorf("take over the log of topology %q: %w", r.plan.Name, err)
	}
	return nil
}

// insist repeats a change of the log's label for as long as it gets no answer.
func (r *run) insist(ctx context.Context, change func() error) error {
	return retry.Do(ctx, retry.Policy{
		Min: 50 * time.Millisecond, Max: 2 * time.Second,
		Again: func(err error) bool { return errors.Is(err, checkpoint.ErrUnknown) },
	}, change)
}

// doubt returns what speaks for another program as the writer of the log.
func (r *run) doubt() lifecycle.Doubt {
	if r.takenOver || !r.resumes {
		return lifecycle.Doubt{}
	}
	earlier := "run the earlier program"
	if r.found.Format < stored.Format { // its release rejects the stamp by now
		earlier = "build the earlier program with this release of Askback, run it"
	}
	return lifecycle.Doubt{
		Remedy:   "nothing is lost: " + earlier + " with --drain (askback.WithDrain), and then this one",
		Certain:  otherProgram(r.found.Program, r.own.Program),
		Reshaped: r.found.Layout != r.own.Layout && r.found.Layout != 0 && r.strategy.Retains,
	}
}

// checkEarlier refuses a log of an earlier format that another topology has made, before any task writes to
// it. A log of format 0 does not name its plan, and the plan of format 1 omits the strategy, so this
// compares the tasks and their snapshots.
func (r *run) checkEarlier(ctx context.Context, label natslog.Label) error {
	if label.Plan == 0 {
		label.Format = 0
	}
	other := func(what string) error {
		return classified{fmt.Errorf("the log of topology %q was begun in format %d by another topology: %s; "+
			"keep the strategy, operators, streams, groupings and numbers of tasks of the program that made it, "+
			"or begin anew in another directory or under another name", r.plan.Name, label.Format, what), ErrOtherPlan}
	}
	logged, err := r.log.Tasks(ctx)
	if err != nil {
		return err
	}
	for _, name := range logged {
		if !slices.ContainsFunc(r.plan.Tasks, func(t *topology.Task) bool {
			return t.Alias.String() == name && r.strategy.Keeps(t.Operator)
		}) {
			return other(fmt.Sprintf("it has task %s, for which this program keeps no log", name))
		}
	}
	for _, t := range r.plan.Tasks {
		fits, err := task.Fits(ctx, r.log, r.options(t).Config)
		if err != nil {
			return err
		}
		if !fits {
			return other(fmt.Sprintf("the snapshot of task %v is of another plan or strategy", t.Alias))
		}
	}
	return nil
}
