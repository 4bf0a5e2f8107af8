package local

import (
	"context"
	"slices"
	"strings"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
)

// A spent choice lapses at a start without it. If the next start has it again, a person may have typed
// it, or a rollback may have brought an old command line back. So it counts only where it is needed.

// absent returns the spent choices that this start does not have. A dry run or a drain is typed by hand,
// and tells nothing of the service's command line.
func (r *run) absent(life natslog.Life) []string {
	if r.opt.DryRun || r.draining() {
		return slices.Clone(life.Lapsed)
	}
	given := func(text string) bool { return slices.Contains(r.opt.Choices, text) }
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(life.Spent))), given)
}

// returned returns the choices that have lapsed, and are given again. A restore with a value never
// returns: its label tells a new one.
func (r *run) returned(life natslog.Life) []string {
	fresh := without(r.opt.Choices, life.Spent)
	return slices.DeleteFunc(slices.Clone(life.Lapsed), func(text string) bool {
		hasValue := strings.HasPrefix(text, Restore+" ")
		return !slices.Contains(r.opt.Choices, text) || slices.Contains(fresh, text) || hasValue
	})
}

// noteLapsed notes the absent choices, also of a start that will be refused. The returned ones stay
// lapsed until the job begins.
func (r *run) noteLapsed(ctx context.Context) error {
	return r.log.Note(ctx, func(life *natslog.Life) {
		life.Lapsed = slices.Compact(slices.Sorted(slices.Values(slices.Concat(life.Lapsed, r.absent(*life)))))
	})
}

// needed returns the returned choices that count, given the facts without them.
func (r *run) needed(f *facts) []string {
	life := r.log.Life()
	start := lifecycle.Decide(f.has, f.wants)
	return slices.DeleteFunc(r.returned(life), func(text string) bool {
		flag, value := splitChoice(text)
		switch flag {
		case Restore:
			return !start.Restorable && !life.Stuck
		case WriteAgain: // only a sink knows, and it repeats nothing unless it would refuse
			return f.parting == nil
		case DropState:
			step, _, _ := strings.Cut(value, ".")
			return !hasChange(f.changes, step, savepoint.Refused) && !hasChange(f.changes, value, savepoint.Dormant)
		}
		step, renamed, _ := strings.Cut(value, "=")
		return !hasChange(f.changes, step, savepoint.Refused) && !hasChange(f.changes, renamed, savepoint.Refused)
	})
}

func hasChange(changes savepoint.Changes, step string, action savepoint.Action) bool {
	return slices.ContainsFunc(changes, func(c savepoint.Change) bool { return c.Step == step && c.Action == action })
}
