package local

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint/natslog"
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

// restoreFlag returns what the user must add for a restore.
func (r *run) restoreFlag(life natslog.Life) string {
	if leftInPlace(life) {
		return renewed(Restore, life.Spent) + " (in Go, one more askback.WithRestore)"
	}
	return Restore + " (askback.WithRestore)"
}

// leftInPlace reports whether a plain restore is spent, and has been on the command line ever since.
func leftInPlace(life natslog.Life) bool {
	return slices.Contains(life.Spent, Restore) && !slices.Contains(life.Lapsed, Restore)
}
