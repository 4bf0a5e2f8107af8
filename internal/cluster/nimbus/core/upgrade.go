package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/msgid"
)

// The requests that begin a handover.

// handed reports whether a request has begun a handover.
func handed(r *cluster.Record, nonce string) bool {
	return nonce != "" && (r.Handover != nil && r.Handover.Nonce == nonce || r.Handed(nonce) != nil)
}

// busy is the refusal of a topology that has a handover.
func busy(r *cluster.Record) error {
	h := r.Handover
	return cluster.CodeConflict.Errorf("%s is in the middle of its %s (%s): ask again when \"askback describe %s\" shows that it has ended", r.Spec.Name, h.Kind, h.Doing, r.Spec.Name)
}

// immobile returns why the tasks of a topology cannot export their state, with what would make them able; "" if they can.
func (t *topology) immobile() (why, remedy string) {
	switch r, unparkable := t.record, t.unparkable(); {
	case r.Waits():
		return "is waiting", r.WaitReason()
	case r.Status == cluster.Failed && unparkable != "":
		return "has failed, and cannot be drained (" + unparkable + ")", "remove the cause and activate it, or upgrade it to a program with the same steps and numbers of tasks first"
	case !drains(&r.Spec):
		return "runs with strategy " + r.Spec.Strategy + ", under which not every task keeps its state", "submit it anew with strategy backtrack"
	case r.Drain != nil && (unparkable != "" || !t.troubled()):
		return "is changing its program", "ask again when all tasks run the new one"
	}
	return "", ""
}

// idle returns an error if a topology is over, or has another change under way.
func idle(r *cluster.Record) error {
	switch {
	case r.Status == cluster.Completed || r.Status == cluster.Killing:
		return cluster.CodeConflict.Errorf("%s: it cannot go on", statusSince(r))
	case r.Handover != nil && r.Handover.Step != cluster.Resuming && !r.Handover.Is(cluster.ForPoint):
		return busy(r)
	case onProbation(r) && !r.Waits():
		return cluster.CodeConflict.Errorf("%s has not begun from its savepoint: remove the cause and activate it, or kill it and submit again", r.Spec.Name)
	}
	return nil
}

// exportable returns an error unless a handover can begin that has the tasks of a topology write their state.
func (c *Core) exportable(t *topology) error {
	r := t.record
	if err := idle(r); err != nil {
		return err
	}
	if why, remedy := t.immobile(); why != "" {
		return cluster.CodeConflict.Errorf("%s %s: %s", r.Spec.Name, why, remedy)
	}
	if t.unplaced() > 0 && r.Shortage != "" {
		return cluster.CodeConflict.Errorf("the state of %s cannot move before all of its tasks run: %s", r.Spec.Name, r.Shortage)
	}
	return nil
}

// begin returns the record of a topology whose handover begins.
func (c *Core) begin(now time.Time, t *topology, h *cluster.Handover, what string) *Write {
	next := t.change()
	endHandover(now, next, overtaken)
	next.Parked = t.record.Parked
	setState(now, h, next.Lifecycle().Save(lifecycle.Saving{Move: h.Next != nil}))
	c.nameAttempt(next.Spec.Name, h)
	h.Since, h.Nonce, next.Handover = wall(now), cmp.Or(h.Nonce, h.ID), h
	return t.write(next, news(now, "the %s begins%s", h.Kind, what))
}

// Savepoint decides that the tasks of a topology write their state. Without a Write they do so already, or have.
func (c *Core) Savepoint(now time.Time, q *cluster.SavepointRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	if err != nil {
		return nil, nil, err
	}
	if handed(t.record, q.Nonce) {
		return nil, t.record, nil
	}
	if err := c.exportable(t); err != nil {
		return nil, nil, err
	}
	w := c.begin(now, t, &cluster.Handover{Kind: cluster.ForSavepoint, Nonce: q.Nonce, Stop: q.Stop, Detail: shorten(q.Dest)}, "")
	if q.Every > 0 {
		w.Record.Backup.Every = q.Every
	}
	return w, w.Record, nil
}

// Rollback decides that a topology returns to the program before its last upgrade, with the numbers of tasks that it had.
func (c *Core) Rollback(now time.Time, q *cluster.RollbackRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	if err != nil {
		return nil, nil, err
	}
	p := t.record.Previous
	if handed(t.record, q.Nonce) {
		return nil, t.record, nil
	}
	if err := cmp.Or(checkNotWaiting(t.record), idle(t.record)); err != nil {
		return nil, nil, err
	}
	if p == nil {
		return nil, nil, cluster.CodeConflict.Errorf("%s has no earlier program: it was not upgraded, or was rolled back already; name a program with \"askback upgrade\"", q.Name)
	}
	if why := cluster.Mismatch("the earlier program of "+q.Name, p.Spec.Runtime, "the cluster"); why != "" {
		return nil, nil, cluster.CodeConflict.Errorf("%s: rebuild it with the cluster's release of Askback, "+
			"and give it to \"askback upgrade\"", why)
	}
	if c.revoked(p.Artefact) {
		return nil, nil, cluster.CodeConflict.Errorf("the user who signed the earlier program of %s is revoked: "+
			"if you trust that program, run \"askback adopt %[1]s\" first", q.Name)
	}
	back := &cluster.SubmitRequest{
		Spec: p.Spec, Artefact: p.Artefact, Args: p.Args, Sealed: p.Sealed, Nonce: p.Nonce,
		Resume: true, Upgrade: true, Parallel: p.Parallel, Rescaled: p.Rescaled, Choices: q.Choices,
	}
	back.Choices.Rename = undoing(p.Rename, q)
	w, err := c.changeProgram(now, t, back, p.By, &cluster.Handover{Kind: cluster.ForRollback, Nonce: q.Nonce})
	if err != nil {
		return nil, nil, err
	}
	return w, w.Record, nil
}

// undoing returns the renames of a rollback. The user's word on a step comes first.
func undoing(undo map[string]string, q *cluster.RollbackRequest) map[string]string {
	all := map[string]string{}
	for was, is := range undo {
		if q.Choices.Was(was) == was && q.Choices.Was(is) == is {
			all[was] = is
		}
	}
	maps.Copy(all, q.Choices.Rename)
	return all
}

// previous returns Record.Previous for when the handover of a record is done.
func previous(r *cluster.Record) *cluster.Previous {
	switch r.Handover.Kind {
	case cluster.ForRescale, cluster.ForScrub:
		return r.Previous
	case cluster.ForSecrets:
		return retire(r.Previous, slices.Concat(r.Secrets().Names(), r.Handover.Next.Secrets().Names()))
	case cluster.ForRollback:
		return nil // a second one would return to the program that was just given up
	}
	p := &cluster.Previous{Deploy: r.Deploy(), Parallel: r.Parallel, Rescaled: r.Rescaled, Rename: map[string]string{}}
	p.Spec.Plan = r.Plan() // not that of the instance's frames
	for was, is := range r.Handover.Next.Choices.Rename {
		p.Rename[is] = was
	}
	return retire(p, r.Handover.Next.Secrets().Names())
}

// changeable returns an error unless a topology can go on with the program of a request. It reports whether the state moves
// through a store for that; else the program goes on from the log.
func (c *Core) changeable(t *topology, q *cluster.SubmitRequest) (moves bool, err error) {
	r := t.record
	if err := cmp.Or(c.checkStopped(t), idle(r)); err != nil {
		return false, err
	}
	if q.Spec.Refusal != "" && !r.Waits() {
		return false, cluster.CodeBadRequest.Errorf("%s", q.Spec.Refusal)
	}
	if q.Choices.Restore {
		return true, restorable(r, &q.Spec)
	}
	if !q.Upgrade {
		return false, t.resumable(q)
	}
	why, remedy := t.immobile()
	saves := why == ""
	if saves {
		why, remedy = unfit(&q.Spec)
	}
	_, fits := versionFor(r, &q.Spec)
	otherPlan := !fits || r.Spec.Strategy != q.Spec.Strategy
	start := lifecycle.Decide(
		lifecycle.Stored{Log: true, Saved: saves},
		lifecycle.Wanted{OtherPlan: otherPlan, Edits: !q.Choices.IsZero(), Moves: true, Imports: why == ""},
	)
	switch {
	case start.From == lifecycle.FromSavepoint:
		return true, c.exportable(t)
	case start.Why == lifecycle.Changed:
		return false, cluster.CodeConflict.Errorf("%s %s, so its plan cannot change: %s", r.Spec.Name, why, remedy)
	case start.Why == lifecycle.Edited:
		return false, cluster.CodeConflict.Errorf("%s %s, so no state can be dropped or renamed, and no output written again: %s", r.Spec.Name, why, remedy)
	}
	return false, t.resumable(q)
}

// unfit returns why a program cannot begin from a savepoint, as immobile does.
func unfit(s *cluster.Spec) (why, remedy string) {
	if drains(s) {
		return "", ""
	}
	why = "is to get a program with strategy " + s.Strategy + ", under which not every task keeps its state"
	return why, "give it strategy backtrack"
}

// checkState returns an error if a submission cannot take the state that it is to go on with.
func checkState(q *cluster.SubmitRequest) error {
	if err := q.Spec.Changes.Err(); err != nil {
		return cluster.CodeConflict.Errorf("%v", err)
	}
	if why, remedy := unfit(&q.Spec); why != "" && q.From != nil {
		return cluster.CodeConflict.Errorf("%s %s: %s", q.Spec.Name, why, remedy)
	}
	return nil
}

// changeProgram returns the record of a topology that is to go on with the program of a request, by a handover unless that is nil.
func (c *Core) changeProgram(now time.Time, t *topology, q *cluster.SubmitRequest, by string, h *cluster.Handover) (*Write, error) {
	t = t.withoutPoint()
	moves, err := c.changeable(t, q)
	if err != nil {
		return nil, err
	}
	p := &cluster.Deploy{Spec: q.Spec, Artefact: q.Artefact, Args: q.Args, Sealed: q.Sealed, By: by, Nonce: q.Nonce}
	if h.Is(cluster.ForRollback) {
		p.Kept = t.record.Previous.Kept
	}
	if *p, err = c.inherit(t.record, *p, h.Is(cluster.ForRollback)); err != nil {
		return nil, err
	}
	if p.Spec.Changes = nil; h != nil {
		h.Next = &cluster.Successor{Deploy: *p, Parallel: q.Parallel, Rescaled: q.Rescaled, Choices: q.Choices}
		if q.Choices.Restore {
			return c.beginRestore(now, t, h, q.DryRun), nil
		}
		if moves {
			return c.begin(now, t, h, fmt.Sprintf(", to program %.12s", p.Artefact.SHA256)), nil
		}
		h.Since, h.Step, h.Doing, h.Detail = wall(now), cluster.Resuming, doing[cluster.Resuming], "the program goes on from the log"
		with := *t
		with.record = t.change()
		endHandover(now, with.record, overtaken)
		with.record.Handover, t = h, &with
	}
	if t.mustDrain(q) {
		return t.startDrain(wall(now), p), nil
	}
	return t.switchTo(wall(now), p, t.record.Lifecycle()), nil
}

// startFrom has a new topology begin from the savepoint of its submission.
func startFrom(r *cluster.Record, q *cluster.SubmitRequest) {
	r.Job, r.History = q.From.Job, string(r.Instance)
	r.Start = &cluster.Start{ID: q.From.ID, Choices: q.Choices, Incarnation: q.From.Incarnation, Probation: true, Flush: len(q.From.Flights) > 0}
	keepStart(r, q.From.Created)
	r.Handover = &cluster.Handover{
		Kind: cluster.ForStart, Nonce: q.Nonce, ID: q.From.ID, Since: r.Since, By: r.By, Step: lifecycle.Starting, Doing: doing[lifecycle.Starting],
	}
}

// Exporters returns the workers that together know the steps of a topology.
func (c *Core) Exporters(name string) (all []cluster.WorkerSlot, err error) {
	t, err := c.find(name)
	if err != nil {
		return nil, err
	}
	r := t.record
	switch why, remedy := t.immobile(); {
	case r.Status == cluster.Completed:
		return nil, cluster.CodeConflict.Errorf("%s: it has no state any more", statusSince(r))
	case why != "":
		return nil, cluster.CodeConflict.Errorf("%s %s: %s", name, why, remedy)
	case t.unplaced() > 0 && r.Shortage != "":
		return nil, cluster.CodeConflict.Errorf("not all tasks of %s run: %s", name, r.Shortage)
	case t.unplaced() > 0:
		return nil, cluster.CodeUnavailable.Errorf("the tasks of %s are yet to begin: try again in a moment", name)
	}
	for p := range t.placed {
		all = append(all, r.WorkerSlot(p))
	}
	return all, nil
}
