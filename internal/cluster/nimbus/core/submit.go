package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
)

// A Submission is a program that is being prepared: for a topology that has no record yet, whose name is taken, or for
// one that goes on with it.
type Submission struct {
	Instance cluster.Instance
	Request  *cluster.SubmitRequest
}

// Admit decides whether a submission may be prepared. If it was made already, it returns its record; if it is being
// prepared, the same Submission, with first false.
func (c *Core) Admit(q *cluster.SubmitRequest) (s *Submission, first bool, r *cluster.Record, err error) {
	if err := q.Check(); err != nil {
		return nil, false, nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	if why := cluster.Mismatch("the program", q.Spec.Runtime, "the cluster"); why != "" {
		return nil, false, nil, cluster.CodeBadRequest.Errorf("%s: rebuild it with the cluster's release of Askback", why)
	}
	if err := cmp.Or(checkState(q), c.checkKeys(q)); err != nil {
		return nil, false, nil, err
	}
	name := q.Spec.Name
	if q.Spec.Refusal != "" && !q.Resume {
		return nil, false, nil, cluster.CodeBadRequest.Errorf("%s", q.Spec.Refusal)
	}
	if t := c.topologies[name]; t != nil {
		if answered(t.record, q.Nonce) {
			return nil, false, t.record, nil
		}
		if !q.Resume {
			return nil, false, nil, cluster.CodeConflict.Errorf("exists: %s; %s, or choose another name", statusSince(t.record), freeing(t.record))
		}
		if _, err := c.changeable(t, q); err != nil {
			return nil, false, nil, err
		}
	}
	if r := c.ended(name, q.Nonce); r != nil { // a copy of the request, which a kill has overtaken
		return nil, false, r, nil
	}
	if s := c.pending[name]; s != nil {
		if s.Request.Nonce == q.Nonce {
			return s, false, nil, nil
		}
		return nil, false, nil, cluster.CodeConflict.Errorf("exists: %s is being submitted by another user; choose another name", name)
	}
	s = &Submission{Instance: c.NewInstance(name), Request: q}
	if t := c.topologies[name]; t != nil {
		s.Instance = t.record.Instance
	} else if q.Resume {
		return nil, false, nil, cluster.CodeNotFound.Errorf("no topology is called %s, so none can go on from its log; submit without --resume", name)
	}
	c.pending[name] = s
	return s, true, nil, nil
}

// submitted reports whether a record has the program of a submission, or waits to get it.
func submitted(r *cluster.Record, nonce string) bool {
	return r.Nonce == nonce || r.Next() != nil && r.Next().Nonce == nonce
}

// answered reports whether a request has had its effect on a record.
func answered(r *cluster.Record, nonce string) bool { return submitted(r, nonce) || handed(r, nonce) }

// tries bounds how often an instance is named anew.
const tries = 1000

// NewInstance names an instance of a topology whose account no other topology has, as long as there are such.
func (c *Core) NewInstance(name string) (i cluster.Instance) {
	used := map[int]bool{}
	for _, t := range c.topologies {
		used[t.record.Instance.Account()] = true
		if next := nextInstance(t.record); next != "" {
			used[next.Account()] = true
		}
	}
	for _, s := range c.pending {
		used[s.Instance.Account()] = true
	}
	for range tries {
		if i = c.cfg.NewInstance(name); len(used) >= cluster.Accounts || !used[i.Account()] {
			break
		}
	}
	return i
}

// resumable returns an error unless a topology can go on from its log with the program of a request.
func (t *topology) resumable(q *cluster.SubmitRequest) error {
	r, spec := t.record, &q.Spec
	written, fits := versionFor(r, spec)
	switch {
	case r.Stopped && r.Parked != "" && r.Status != cluster.Failed && r.Waits():
		return cluster.CodeConflict.Errorf("%s is stopped at a savepoint with tuples in flight, "+
			"which a drain would process: activate it first", spec.Name)
	case r.Stopped && r.Parked != "" && r.Status != cluster.Failed:
		return cluster.CodeConflict.Errorf("%s is stopped at a savepoint with tuples in flight, which a drain would process: upgrade it, or activate it first", spec.Name)
	case r.Spec.Strategy != spec.Strategy:
		return cluster.CodeConflict.Errorf("%s with strategy %s, and the program has strategy %s: it cannot go on from that log", statusSince(r), r.Spec.Strategy, spec.Strategy)
	case !fits && len(r.Parallel) > 0 && !maps.Equal(spec.Parallelism(r.Parallel), spec.Parallelism(nil)):
		return cluster.CodeConflict.Errorf("%s, and its numbers of tasks were changed to %v: "+
			"give the program these numbers", statusSince(r), r.Parallel)
	case !fits:
		return cluster.CodeConflict.Errorf("%s with plan %x, and the program's is %x: operators, streams and numbers of tasks must be the same to go on from its log; "+
			"kill it, or submit the program under another name", statusSince(r), written.Plan, spec.Plan)
	case !t.mustDrain(q) && !clean(r) && drains(&r.Spec) && r.Spec.Layout != 0 && spec.Layout != 0 && r.Spec.Layout != spec.Layout:
		return cluster.CodeConflict.Errorf("%s, and the values of this program have other fields than the tuples under way: it needs a drain, "+
			"so go on with a program that has the same fields first, and submit this one without --no-drain", statusSince(r))
	case t.mustDrain(q) && r.Next() != nil:
		return cluster.CodeConflict.Errorf("%s is being drained for program %.12s already: submit again when that has ended", spec.Name, r.Next().Artefact.SHA256)
	case t.mustDrain(q) && t.unplaced() > 0 && r.Shortage != "":
		return cluster.CodeConflict.Errorf("%s cannot be drained before all of its tasks run: %s; add a supervisor, or --no-drain if the program emits the same for the tuples under way", spec.Name, r.Shortage)
	}
	return nil
}

// mustDrain reports whether a topology is drained before it goes on with the program of a request.
func (t *topology) mustDrain(q *cluster.SubmitRequest) bool {
	r := t.record
	return !q.NoDrain && r.Status != cluster.Failed && !r.Waits() && !clean(r) && drains(&r.Spec)
}

// freeing names what a user can do whose submission has the name of a topology.
func freeing(r *cluster.Record) string {
	switch r.Status {
	case cluster.Killing:
		return fmt.Sprintf("wait until it has ended, end it now with \"askback kill %s --wait 0s\"", r.Spec.Name)
	case cluster.Completed:
		return "kill it first, which removes it from the list"
	}
	return "submit with --resume to go on from its log with this program, kill it first"
}

// statusSince describes a topology's status, such as "wordcount has been running since 2026-11-21T07:00:00Z".
func statusSince(r *cluster.Record) string {
	if r.Waits() {
		return r.Spec.Name + " is waiting for a rebuilt program"
	}
	doing := map[cluster.Status]string{
		cluster.Active: "has been running", cluster.Inactive: "has been inactive", cluster.Killing: "has been ending",
		cluster.Completed: "has been complete", cluster.Failed: "has failed, and is kept",
	}[r.Status]
	return fmt.Sprintf("%s %s since %s", r.Spec.Name, doing, r.Since.Format(time.RFC3339))
}

// Accept returns the record of a prepared submission, by a user, with a log of that durability. It fails if the topology
// that was to go on cannot any more.
func (c *Core) Accept(now time.Time, s *Submission, by, durability string) (*Write, error) {
	q, at := s.Request, wall(now)
	if q.Resume {
		return c.resume(now, s, by)
	}
	r := &cluster.Record{
		Instance: s.Instance, Spec: q.Spec, Artefact: q.Artefact, Args: q.Args, Sealed: q.Sealed, Durability: durability, TaskLogSize: q.TaskLogSize, Workers: max(1, q.Workers),
		Tags: q.Tags, By: by, Nonce: q.Nonce, Submitted: at, Status: cluster.Active, Since: at, Written: newest(&q.Spec),
		Parallel: q.Parallel, Rescaled: q.Rescaled,
	}
	if q.Inactive {
		r.Status = cluster.Inactive
	}
	text := fmt.Sprintf("submitted with %s for %s", numeral.Plural(len(q.Spec.Tasks()), "task"), numeral.Plural(r.Workers, "worker"))
	if by != "" {
		text += " by " + by
	}
	if r.Spec.Changes = nil; q.From != nil {
		startFrom(r, q)
		text += ", to begin from savepoint " + q.From.ID
	} else if keepsPoints(r) {
		r.Point = cluster.PointOf(cluster.Start{}, at)
	}
	return &Write{Name: q.Spec.Name, Record: r, Events: []cluster.Event{{At: at, Kind: cluster.Submitted, Instance: r.Instance, Text: text}}}, nil
}

// resume returns the record of a topology that goes on with another program.
func (c *Core) resume(now time.Time, s *Submission, by string) (*Write, error) {
	q := s.Request
	t := c.topologies[q.Spec.Name]
	switch {
	case t != nil && slices.Contains(t.record.Earlier, s.Instance):
		return nil, cluster.CodeConflict.Errorf("%s has become another instance meanwhile: ask again", q.Spec.Name)
	case t == nil || t.record.Instance != s.Instance:
		return nil, cluster.CodeConflict.Errorf("%s was killed meanwhile", q.Spec.Name)
	}
	var h *cluster.Handover
	if q.Upgrade {
		h = &cluster.Handover{Kind: cluster.ForUpgrade, Nonce: q.Nonce, By: by}
	}
	return c.changeProgram(now, t, q, by, h)
}

// Programs returns the digests of the programs that topologies have, are about to have, or may return to.
func (c *Core) Programs() map[string][]string {
	used := map[string][]string{}
	for name, t := range c.topologies {
		for _, sha := range programs(t.record) {
			used[sha] = append(used[sha], name)
		}
	}
	for name, s := range c.pending {
		sha := s.Request.Artefact.SHA256
		used[sha] = append(used[sha], name)
	}
	for sha, names := range used {
		used[sha] = slices.Compact(slices.Sorted(slices.Values(names)))
	}
	return used
}

func programs(r *cluster.Record) []string {
	all := []string{r.Artefact.SHA256}
	if p := r.Next(); p != nil {
		all = append(all, p.Artefact.SHA256)
	}
	if h := r.Handover; h != nil && h.Next != nil {
		all = append(all, h.Next.Artefact.SHA256)
	}
	if r.Previous != nil {
		all = append(all, r.Previous.Artefact.SHA256)
	}
	return all
}

// Reject gives up a submission: its name is free again.
func (c *Core) Reject(s *Submission) {
	if name := s.Request.Spec.Name; c.pending[name] == s {
		delete(c.pending, name)
	}
}
