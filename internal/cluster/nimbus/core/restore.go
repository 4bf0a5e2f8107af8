package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/msgid"
)

// A restore is the end of a move, from a savepoint that is complete already. It needs nothing of the
// present instance, which stays as it is unless the next one passes its probation.

// restorePatience is for a program that may have to be fetched.
const restorePatience lifecycle.Millis = 60_000

// Restore decides that a topology goes on from its restore point.
func (c *Core) Restore(now time.Time, q *cluster.RestoreRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	if err != nil {
		return nil, nil, err
	}
	r := t.record
	if handed(r, q.Nonce) {
		return nil, r, nil
	}
	if err := restorable(r, &r.Spec); err != nil {
		return nil, nil, err
	}
	n := &cluster.Successor{Deploy: r.Deploy(), Parallel: r.Parallel, Rescaled: r.Rescaled, Choices: q.Choices}
	n.Spec.Plan, n.Choices.Restore = r.Plan(), true
	w := c.beginRestore(now, t, &cluster.Handover{Nonce: q.Nonce, Next: n}, q.DryRun)
	return w, w.Record, nil
}

// restorable returns an error unless a program can begin from the restore point now.
func restorable(r *cluster.Record, program *cluster.Spec) error {
	if err := checkNotWaiting(r); err != nil {
		return err
	}
	why, remedy := unfit(program)
	start := lifecycle.Decide(
		lifecycle.Stored{Log: true, Point: r.Point != nil},
		lifecycle.Wanted{Restore: true, Imports: why == ""},
	)
	switch {
	case start.From == lifecycle.FromPoint:
		return idle(r)
	case start.Why == lifecycle.NoImport:
		return cluster.CodeConflict.Errorf("%s %s: %s", r.Spec.Name, why, remedy)
	case start.Why == lifecycle.NoPoint:
		return cmp.Or(idle(r), r.Restorable())
	}
	return cluster.CodeConflict.Errorf("%s cannot be restored: %s", r.Spec.Name, start.Why)
}

func (c *Core) beginRestore(now time.Time, t *topology, h *cluster.Handover, dry bool) *Write {
	what := ", from " + t.record.Point.String()
	if h.Kind, h.DryRun = cluster.ForRestore, dry; dry {
		what += ", as a dry run"
	}
	return c.begin(now, t, h, what)
}

// advanceRestore is advance for such a handover.
func (c *Core) advanceRestore(now time.Time, t *topology) *Write {
	if w := t.prunePoints(); w != nil {
		if w.Record.Point.ID != t.record.Point.ID {
			t.pointing.fellBack = t.record.Handover.Nonce
		}
		return w
	}
	next, h := t.change(), *t.record.Handover
	next.Handover = &h
	if t.next == nil {
		n, lack := *h.Next, t.attempt.lack
		if lack == "" && (!t.attempt.prepared || !c.ready(now)) {
			return nil
		}
		if lack == "" {
			n.Placement, lack = c.placeSuccessor(now, t)
		}
		if lack != "" {
			return t.giveUp(now, lifecycle.Decision{Why: lack})
		}
		h.Next, h.Step, h.Doing = &n, cluster.Restoring, "loading the restore point"
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Assigned, Text: "the next instance, " + h.ID + ", is " + describePlacement(n.Placement)})
	}
	v := &lifecycle.View{Next: c.reports(t.next), Patience: restorePatience, Inactive: t.next.record.Status != cluster.Active}
	v.Obstacle, _ = c.fault(now, t.next, h.Attempt)
	var findings []string
	if t.pointing.fellBack == h.Nonce {
		findings = []string{"a newer restore point is damaged, so this is " + next.Point.String()}
	}
	for _, w := range t.next.placed {
		i, began := w.imports(), &next.Point.Began
		v.Progress, findings = v.Progress+i.Blocks, append(findings, i.Findings...)
		v.Transient = v.Transient || i.Refused != "" && h.Attempt == 1 && len(began.Drop)+len(began.Rename) > 0 // see Record.Successor
	}
	d := t.machine.Step(now.Sub(c.began).Milliseconds(), lifecycle.StartBeside(h.Attempt), v)
	var w *Write
	switch {
	case d.Do == lifecycle.Wait:
		return nil
	case d.Do != lifecycle.Commit:
		return c.performHandover(now, t, d)
	case h.DryRun:
		h.Detail = "a dry run: " + t.next.changes()
		endHandover(now, next, "")
		w = t.write(next, news(now, "the dry run of the restore has ended, and nothing has changed"))
	default:
		w = t.succeed(now, now)
		if keepStart(w.Record, next.Point.At); h.Next.Nonce == next.Nonce {
			w.Record.Previous = next.Previous
		}
	}
	noteFindings(w.Record.Handovers, findings)
	return w
}

// noteFindings gives them to the last result. The others lose theirs, so that the record stays small.
func noteFindings(results []cluster.HandoverResult, all []string) {
	for i := range results {
		results[i].Findings = nil
	}
	slices.Sort(all)
	if all = slices.Compact(all); len(all) > cluster.MostFindings {
		all = append(all[:cluster.MostFindings], "and more, which the logs of the workers have")
	}
	results[len(results)-1].Findings = all
}

// wayOut returns what ends the reason of a failure that a restore mends.
func wayOut(r *cluster.Record) string {
	if r.Point == nil || onProbation(r) || r.Failure == nil || r.Failure.MessageID != "" || !r.Failure.Kind.NeedsRestore() {
		return ""
	}
	return fmt.Sprintf("; if the input or the program that the log needs is gone, \"askback restore %s\" goes on from %v", r.Spec.Name, r.Point)
}
