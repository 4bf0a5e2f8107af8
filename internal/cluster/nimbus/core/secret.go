package core

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// Secret decides that a topology has other secrets. Without a Write the request is a repeated one.
//
// Output may depend on a secret, so that a replay with the new value would differ. The state therefore moves to another
// instance, as in an upgrade. Where it cannot, the workers restart in place.
func (c *Core) Secret(now time.Time, q *cluster.SecretRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return nil, nil, err
	}
	r := t.record
	had, given := r.Secrets(), cluster.Kept{}
	if q.Box != nil {
		given.Boxes = []cluster.Box{*q.Box}
	}
	has := given.Over(had.Without(q.Remove))
	has.ID = q.ID
	switch {
	case !q.Reseals() && (had.ID == q.ID || handed(r, q.ID)), len(had.Boxes)+len(has.Boxes) == 0:
		return nil, r, nil
	case had.ID != q.Of:
		return nil, nil, cluster.CodeConflict.Errorf("the secrets of %s were changed meanwhile: ask again", q.Name)
	case !c.ready(now):
		return nil, nil, cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and waits for its supervisors")
	case q.ID != q.Of && c.revoked(r.Artefact):
		return nil, nil, cluster.CodeConflict.Errorf("the user who signed the program of %s is revoked, so its "+
			"workers could not restart: run \"askback adopt %[1]s\" first, or upgrade it", q.Name)
	}
	if why := cmp.Or(c.lacksKey(has, r.Tags), c.hostWithoutAnyKey(r, given)); why != "" {
		return nil, nil, cluster.CodeConflict.Errorf("the secrets of %s stay as they are: %s", q.Name, why)
	}
	with, text := r.Deploy().WithSecrets(has), secretNews(q, given.Names())
	if err := cmp.Or(keepsProgram(r), refuseExcess(with)); err != nil {
		return nil, nil, err
	}
	if q.Reseals() || q.NoDrain || !c.movable(t) {
		w := t.restartWith(now, with, text)
		return w, w.Record, nil
	}
	if err := c.exportable(t); err != nil {
		return nil, nil, err
	}
	next := &cluster.Successor{Deploy: with, Parallel: r.Parallel, Rescaled: r.Rescaled}
	next.Spec.Plan = r.Plan() // not that of the instance's frames
	w := c.begin(now, t, &cluster.Handover{Kind: cluster.ForSecrets, Nonce: q.ID, Next: next}, ", with "+text)
	return w, w.Record, nil
}

// movable reports whether the state of a topology can move to another instance. It cannot if a worker does not come to
// run, which a secret may be the cause of.
func (c *Core) movable(t *topology) bool {
	if why, _ := t.immobile(); why != "" || onProbation(t.record) {
		return false
	}
	for _, w := range t.placed {
		if !c.responsive(w) && w.process != nil && w.process.Error != "" {
			return false
		}
	}
	return true
}

// restartWith returns the record of a topology that keeps its instance, and has the secrets of a program.
func (t *topology) restartWith(now time.Time, with cluster.Deploy, text string) *Write {
	r, next := t.record, t.change()
	next.Sealed, next.Kept = with.Sealed, with.Kept
	next.Previous = retire(r.Previous, slices.Concat(r.Secrets().Names(), with.Secrets().Names()))
	if r.Status == cluster.Failed && r.Secrets().ID != with.Secrets().ID {
		become(next, cluster.Active, wall(now))
	}
	return t.write(next, news(now, "%s", text))
}

func secretNews(q *cluster.SecretRequest, given []string) string {
	if q.Reseals() {
		return "its secrets are sealed for another key"
	}
	var all []string
	if len(given) > 0 {
		all = append(all, "new secrets: "+strings.Join(given, ", "))
	}
	if len(q.Remove) > 0 {
		all = append(all, "removed secrets: "+strings.Join(q.Remove, ", "))
	}
	return strings.Join(all, "; ")
}

// keepsProgram returns an error if a topology is over, or about to get another copy of its program.
func keepsProgram(r *cluster.Record) error {
	switch {
	case r.Status == cluster.Completed || r.Status == cluster.Killing:
		return cluster.CodeConflict.Errorf("%s: it starts no worker any more", statusSince(r))
	case r.Handover != nil && r.Handover.Next != nil && r.Handover.Next.Nonce != r.Nonce,
		r.Handover != nil && r.Handover.Next != nil && r.Handover.Step != cluster.Resuming:
		return busy(r)
	case r.Next() != nil:
		return cluster.CodeConflict.Errorf("%s is drained for another program: ask again when that runs", r.Spec.Name)
	}
	return nil
}

func refuseExcess(d cluster.Deploy) error {
	if err := d.CheckSecrets(); err != nil {
		return cluster.CodeConflict.Errorf("%v", err)
	}
	return nil
}

// retire returns a previous program, which may be nil, without its own values of some secrets.
func retire(p *cluster.Previous, names []string) *cluster.Previous {
	if p == nil {
		return nil
	}
	without := *p
	without.Deploy = p.WithSecrets(p.Secrets().Without(names))
	return &without
}

// inherit returns the next program of a topology with the secrets that it is to get. Those of a new program replace
// the job's. In a rollback the job's are the newer ones.
func (c *Core) inherit(r *cluster.Record, next cluster.Deploy, back bool) (cluster.Deploy, error) {
	had, brought := r.Secrets(), next.Secrets()
	all := brought.Over(had)
	if back {
		all, brought = had.Over(brought), brought.Without(had.Names())
	}
	if why := c.lacksKey(brought, r.Tags); why != "" {
		return next, cluster.CodeConflict.Errorf("%s keeps its program: %s", r.Spec.Name, why)
	}
	with := next.WithSecrets(all)
	return with, refuseExcess(with)
}
