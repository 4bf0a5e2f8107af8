package local

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// A restore is a move from the restore point. Sources and sinks tell on probation what is lost and
// what comes again, so a dry run is a probation that reads nothing and is not committed.

// errDryRun ends one that has gone well.
var errDryRun = errors.New("askback: dry run")

// restore replaces r.log by a successor that begins from the restore point.
func (r *run) restore(ctx context.Context) error {
	if err := r.prunePoints(ctx, true); err != nil {
		return err
	}
	life := r.log.Life()
	p := life.Point
	switch {
	case !r.drains():
		return r.canSave()
	case p == nil:
		return fmt.Errorf("askback: topology %q has no restore point: leave out %s, or give it together with --from SAVEPOINT and a new --dir", r.plan.Name, Restore)
	}
	own, err := r.unspent(life.Spent)
	if err != nil {
		return err
	}
	blocks, err := r.blocksOf(life, p.ID)
	if err != nil {
		return err
	}
	ends := savepoint.Reader{Steps: []string{}}
	if err := ends.Read(ctx, blocks); err != nil {
		return fmt.Errorf("read %v: %w", p, err)
	}
	own.Restore = true
	was, choices := &ends.Manifest, p.With(own)
	if p.ID == "" {
		was.Created = p.At
	}
	changes := task.Compare(r.plan, was, choices)
	if changes.Err() != nil { // it may be the program that wrote it
		choices, changes = own, task.Compare(r.plan, was, own)
	}
	if err := changes.Err(); err != nil {
		return Classify(r.refused("of "+p.String(), err, life.Spent), ErrOtherPlan)
	}
	return r.beginMove(ctx, life, p.ID, blocks, was, choices, changes, p.String()+": "+savepoint.Repeats)
}

// wayOut returns the remedy for a log that cannot go on; "" if there is no restore point.
func (r *run) wayOut() string {
	if !r.keeps() || r.log.Life().Point == nil {
		return ""
	}
	life, flag := r.log.Life(), Restore+" (askback.WithRestore)"
	if n := timesIn(life.Spent, Restore); n > 0 {
		flag += fmt.Sprintf(", given %d times,", n+1)
	}
	return fmt.Sprintf("\nif the input or the program that the log needs is gone, %s goes on from %v; "+
		"--restore-dry-run prints what that loses and repeats", flag, life.Point)
}

// outcome returns the error of a run whose tasks have ended.
func (r *run) outcome(err error) error {
	switch {
	case errors.Is(err, errDryRun):
		return nil
	case err == nil || !r.failed.Load() || r.life.Phase == lifecycle.Starting || r.wayOut() == "",
		errors.As(err, new(*bolt.TupleError)), errors.Is(err, checkpoint.ErrFenced):
		return err
	}
	return fmt.Errorf("%w%s", err, r.wayOut())
}
