package local

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/jobdir/inventory"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
)

// Damage to the directory is found before its server starts, so that a refusal changes nothing.

// onDamage refuses a damaged store unless the run can begin on what is left of it.
func (r *run) onDamage(found inventory.Findings) error {
	life := r.withoutDamaged(found.Logs[natslog.StreamName(r.opt.Prefix, r.plan.Name)], found)
	choices, err := r.unspent(life.Spent)
	if err != nil {
		return err
	}
	has := lifecycle.Stored{Log: true, Damaged: life.Damage != ""}
	has.Saved, has.Point = life.Stop.Parting != "", life.Point != nil
	wants := lifecycle.Wanted{Imports: r.drains(), File: sourceOf(without(r.opt.Choices, life.Spent)) != ""}
	wants.Restore = choices.Restore || r.opt.DryRun
	start := lifecycle.Decide(has, wants)
	if start.Restorable && slices.Contains(r.returned(life), Restore) {
		r.again, wants.Restore = []string{Restore}, true
		start = lifecycle.Decide(has, wants)
	}
	if start.From == lifecycle.Refused {
		return r.damaged(cmp.Or(life.Damage, found.Damages[0].What), start, life)
	}
	r.damage = found
	return nil
}

// damaged returns the refusal of a start on a damaged store.
func (r *run) damaged(what string, start lifecycle.Start, life natslog.Life) error {
	remedy := Restore + "=FILE goes on from a savepoint, and " + Restore + "=" + EmptySource + " without state"
	switch {
	case start.Restorable:
		remedy = fmt.Sprintf("%s goes on from %v: %s, and input that is gone by now is lost; "+
			"--restore-dry-run prints the details", r.restoreFlag(life), life.Point, savepoint.Repeats)
	case life.Damage == "": // only a restore is refused
		remedy = "the log is whole, so leave out " + Restore + "; or name a savepoint with " + Restore + "=FILE"
	case !r.drains():
		remedy = fmt.Sprintf("the strategy %v cannot begin from a savepoint: take another directory", r.strategy)
	case life.Stop.Complete:
		remedy = "the job was complete: to run it again, take another directory"
	case r.opt.Schedule != nil:
		remedy = fmt.Sprintf("%s=FILE goes on from a backup in %s: %s",
			Restore, savepoint.File(r.opt.Schedule.Dir), savepoint.Repeats)
	}
	return inventory.Refusal(what, remedy)
}

// withoutDamaged returns a Life that does not count on the savepoints that are damaged.
func (r *run) withoutDamaged(life natslog.Life, found inventory.Findings) natslog.Life {
	damage := func(id string) string {
		name := r.storeName(id).Stream()
		i := slices.IndexFunc(found.Damages, func(d inventory.Damage) bool { return d.Stream == name })
		if i < 0 {
			return ""
		}
		return found.Damages[i].What
	}
	if what := damage(life.Stop.Parting); what != "" {
		life.Stop.Parting, life.Stop.Failed = "", "it is damaged: "+what
	}
	if life.Point != nil && damage(life.Point.ID) != "" {
		life.Point, life.Before = nil, nil
	}
	return life
}

// noteDamage tells the user of the damage that the run has accepted, and gives up what depends on it.
func (r *run) noteDamage(ctx context.Context) error {
	for _, d := range r.damage.Damages {
		text := fmt.Sprintf("the store was damaged: %s; the damaged files that were left are in %s; check the disk",
			d.What, r.damage.Keep)
		r.onNotice(slog.LevelWarn, "store", text)
	}
	return r.log.Note(ctx, func(life *natslog.Life) { *life = r.withoutDamaged(*life, r.damage) })
}
