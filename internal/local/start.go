package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
)

// A start gathers what is stored and what is to run, asks lifecycle.Decide, and acts on the answer.

// facts are what a start has gathered.
type facts struct {
	has   lifecycle.Stored
	wants lifecycle.Wanted

	choices savepoint.Choices   // those that have yet to have their effect
	source  string              // of a restore; see startover.go
	backups []savepoint.File    // only without a log
	parting *savepoint.Manifest // of the savepoint that the last stop has left; nil: there is none
	blocks  savepoint.Blocks    // of the same
	changes savepoint.Changes   // that this program makes to it
}

// choose prepares what the run goes on from: r.log as it is, or a savepoint, for which it replaces r.log.
func (r *run) choose(ctx context.Context) error {
	f, err := r.gather(ctx)
	if err != nil {
		return err
	}
	start := lifecycle.Decide(f.has, f.wants)
	r.opt.Log.Debug("the start is decided", "reason", start.Why)
	if r.unsafe != nil && !r.mayDrainRefused(start) {
		return r.unsafe
	}
	switch start.From {
	case lifecycle.FromNothing:
		return r.beginEmpty(ctx)
	case lifecycle.FromFile:
		if f.source != "" {
			return r.startOver(ctx, f.source)
		}
		return r.beginFromFile(ctx, f.backups)
	case lifecycle.FromBackup:
		return r.resumeLost(ctx, f.backups)
	case lifecycle.FromPoint:
		if start.Why != lifecycle.Asked {
			r.tellRefill(start.Why)
		}
		return r.restore(ctx)
	case lifecycle.FromSavepoint:
		return r.moveFromParting(ctx, f, start.Why)
	case lifecycle.FromLog:
		r.intact = f.parting != nil && r.stopped.Drained && r.drains()
		return r.resume(ctx)
	}
	return r.refusal(f, start)
}

// gather reads what is stored, and compares it with the program.
func (r *run) gather(ctx context.Context) (*facts, error) {
	life := r.log.Life()
	logged, err := r.log.Tasks(ctx)
	if err != nil {
		return nil, err
	}
	r.stopped, err = r.log.Stopped(ctx)
	if err != nil {
		return nil, err
	}
	f := &facts{wants: lifecycle.Wanted{Imports: r.drains(), File: r.file != nil, IfLost: lostWords[r.opt.ifLost()]}}
	f.has.Cache, f.wants.Cache, f.wants.Failed = life.Cache, r.isCache, r.unreplayed != nil
	if len(logged) == 0 && life.ProvesEntries() {
		r.audited = cmp.Or(r.audited, "the log has lost all of its entries")
	}
	f.has.Damaged = life.Damage != "" || r.audited != ""
	f.has.Log = len(logged) > 0 || life.Instance != "" || f.has.Damaged
	switch {
	case !f.has.Log && r.opt.DryRun: // it asks for the restore point, whatever else there is
		f.has.Log = true
	case !f.has.Log:
		f.backups, err = r.findBackups(ctx)
		if err != nil {
			return nil, err
		}
		f.source, err = r.sourceWithoutLog(ctx, f.backups)
		f.has.Backups, f.wants.File = len(f.backups) > 0, f.wants.File || f.source != ""
		return f, err
	case r.file != nil && r.file.ID != life.From:
		return nil, fmt.Errorf("askback: topology %q has a log already, which has not begun from savepoint %s: "+
			"leave out --from (WithSavepoint) to go on from that log, or take another directory or name",
			r.plan.Name, r.opt.From)
	case r.file != nil:
		text := fmt.Sprintf("it has begun from savepoint %s, and goes on from where it is now", r.opt.From)
		r.onNotice(slog.LevelInfo, "log", text)
	}
	f.parting, f.blocks, err = r.parting(ctx)
	if err != nil {
		return nil, err
	}
	if f.parting != nil && r.keepsPoints() {
		r.keepParting(ctx, r.stopped, f.parting.Created)
	}
	f.has.Saved, f.has.Point = f.parting != nil, r.log.Life().Point != nil
	if err := errors.Join(r.noteLapsed(ctx), r.compare(f, life.Spent)); err != nil {
		return nil, err
	}
	needed := r.needed(f)
	if len(needed) == 0 {
		return f, nil
	}
	r.again = append(r.again, without(needed, r.again)...)
	return f, r.compare(f, life.Spent)
}

// compare adds to the facts of a log what this program wants of it.
func (r *run) compare(f *facts, spent []string) (err error) {
	f.choices, err = r.unspent(spent)
	if err != nil {
		return err
	}
	f.wants.Restore = f.choices.Restore || r.opt.DryRun
	f.source = sourceOf(without(r.opt.Choices, spent))
	f.wants.File = f.source != "" // --from has had its effect
	f.wants.OtherPlan = r.log.OtherPlan() != nil
	if f.wants.Restore {
		return nil
	}
	if f.parting == nil { // the tasks compare their snapshots
		r.keep, f.choices.Keep = f.choices.Keep, nil
	} else {
		// With such a sink the same plan stays on its log, where a restore checks the types.
		stuck := slices.ContainsFunc(f.parting.Steps, func(s savepoint.Step) bool { return s.Stuck != "" })
		f.changes = task.Compare(r.plan, f.parting, f.choices)
		f.wants.Moves = !stuck && r.mustMove(f.parting, f.changes)
	}
	f.wants.Edits = !f.choices.IsZero()
	return nil
}

// moveFromParting begins from the savepoint that the last stop has left.
func (r *run) moveFromParting(ctx context.Context, f *facts, why lifecycle.Reason) error {
	life := r.log.Life()
	if err := f.changes.Err(); err != nil {
		return Classify(r.refused("that the earlier program has left", err, life.Spent), ErrOtherPlan)
	}
	if (f.wants.OtherPlan || f.wants.Moves) && r.writtenBy().StoresNoMeaning() {
		return Classify(fmt.Errorf("askback: release 0.2 or earlier has written the state of topology %q, and has "+
			"stored nothing to compare a changed program with: build the unchanged program with this release, "+
			"let it read some input, stop it, and then start this one", r.plan.Name), ErrOtherPlan)
	}
	from := "the earlier program"
	if why == lifecycle.Damaged {
		from = "the savepoint of the last stop, which has all that the damaged log had"
	}
	if err := r.beginMove(ctx, life, r.stopped.Parting, f.blocks, f.parting, f.choices, f.changes, from); err != nil {
		return err
	}
	r.start.Exact = true
	return nil
}

// writtenBy returns the rules of the log, also if another plan has made it.
func (r *run) writtenBy() rules.Rules {
	if other := r.log.OtherPlan(); other != nil {
		return rules.OfFormat(other.Format)
	}
	return rules.OfFormat(r.log.Label().Format)
}

// refusal returns the error of a start that is refused.
func (r *run) refusal(f *facts, start lifecycle.Start) error {
	switch {
	case f.has.Damaged:
		return r.damaged(cmp.Or(r.log.Life().Damage, r.audited), start, r.log.Life())
	case start.Why == lifecycle.LogLost:
		return r.lostRefusal(f.backups)
	case start.Why == lifecycle.NoImport:
		return r.canSave()
	case start.Why == lifecycle.NoPoint:
		return fmt.Errorf("askback: topology %q has no restore point: leave out %s, "+
			"or name a savepoint with %[2]s=FILE", r.plan.Name, Restore)
	}
	return r.cannotMove(f.choices)
}

// parting returns the savepoint that the last stop has left; nil if there is none, or it is not whole.
func (r *run) parting(ctx context.Context) (*savepoint.Manifest, savepoint.Blocks, error) {
	if r.stopped.Parting == "" {
		return nil, nil, nil
	}
	store, err := natsstore.Open(r.nats.Control(), r.storeName(r.stopped.Parting))
	if err != nil {
		return nil, nil, err
	}
	ends := savepoint.Reader{Steps: []string{}}
	err = ends.Read(ctx, store.Written())
	if errors.Is(err, savepoint.ErrDamaged) || errors.Is(err, natsstore.ErrGone) {
		r.stopped.Failed = err.Error()
		return nil, nil, nil
	}
	return &ends.Manifest, store.Written(), err
}

// cannotMove returns the error of a run that needs a parting savepoint, and finds none.
func (r *run) cannotMove(choices savepoint.Choices) error {
	const anew = ", or begin anew in another directory or under another name"
	why := "the last run was not drained, or left no savepoint: run the earlier program, " +
		"built with this release, with --drain (askback.WithDrain), and then this one" + anew +
		"; if that program crashes or hangs, take --park (askback.WithPark) in place of --drain"
	switch {
	case !r.drains():
		why = fmt.Sprintf("the strategy %v takes no snapshots of bolts, so no state can move to it: "+
			"run the program that made the log%s", r.strategy, anew)
	case r.stopped.Complete:
		why = "the input has ended, and the steps have given out their state: " +
			"begin anew in another directory or under another name"
	case r.stopped.Failed != "":
		why = fmt.Sprintf("the last stop has left no savepoint (%s): remove the cause, "+
			"run the earlier program with --drain (askback.WithDrain), and then this one%s", r.stopped.Failed, anew)
	}
	if len(choices.Again) > 0 && r.drains() && !r.stopped.Complete {
		why += "; if a sink refuses that drain, " + againElsewhere
	}
	why += r.wayOut()
	if other := r.log.OtherPlan(); other != nil {
		other.Remedy = why
		return other
	}
	return Classify(fmt.Errorf("askback: %s cannot be applied to the log of topology %q; %s",
		strings.Join(without(r.opt.Choices, r.log.Life().Spent), " "), r.plan.Name, why), ErrOtherPlan)
}

// beginEmpty prepares a log that no task has written to. An attempt to begin from a savepoint may have labelled it.
func (r *run) beginEmpty(ctx context.Context) (err error) {
	if life := r.log.Life(); r.log.OtherPlan() != nil {
		if r.log, err = r.log.Successor(ctx, life); err == nil {
			err = r.log.Succeed(ctx)
		}
	}
	if err == nil {
		err = r.log.Note(ctx, func(life *natslog.Life) {
			life.Cache = r.isCache
			if life.Spent = r.spend(life.Spent); r.keepsPoints() {
				life.Point, life.Before = &savepoint.Point{At: time.Now()}, nil
			}
		})
	}
	if err != nil {
		return err
	}
	if len(r.opt.Choices) > 0 {
		text := "there is none yet, so this has no effect, now or at a later start: "
		r.onNotice(slog.LevelInfo, "state", text+strings.Join(r.opt.Choices, " "))
	}
	r.tidy(ctx)
	return nil
}

// resume prepares to go on from the log, which voids its parting savepoint. That is kept, and no
// input is read, until all tasks have begun: a sink may find that the log is older than its output.
func (r *run) resume(ctx context.Context) (err error) {
	if r.start, err = r.startOf(r.log.Life()); err != nil {
		return err
	}
	r.keepParting(ctx, natslog.Stop{}, time.Time{}) // restore points may be turned off
	r.tellLeftOver(r.log.Life().Spent)
	err = r.log.Note(ctx, func(life *natslog.Life) {
		life.Lapsed, life.Stuck = r.absent(*life), false
		life.Cache = r.isCache && (life.Cache || r.stopped.Drained)
	})
	if err != nil {
		return err
	}
	r.noteStop(ctx, natslog.Stop{Drained: r.stopped.Drained}) // it stays drained until input is read
	if r.stopped.Parting == "" || !r.drains() {
		r.tidy(ctx)
	}
	return nil
}
