package core

import (
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status/health"
)

// Adopt decides that the programs of a topology have other signatures, which the caller has verified. No worker
// restarts.
func (c *Core) Adopt(now time.Time, q *cluster.AdoptRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name)
	if err != nil {
		return nil, nil, err
	}
	if err := keepsProgram(t.record); err != nil {
		return nil, nil, err
	}
	next := t.change()
	next.Artefact = q.Program
	if next.Previous != nil && q.Previous != nil {
		before := *next.Previous
		before.Artefact = *q.Previous
		next.Previous = &before
	}
	if r := t.record; r.Status == cluster.Failed && r.Failure == nil && c.revoked(r.Artefact) { // a worker was refused
		become(next, cluster.Active, wall(now))
	}
	return t.write(next, news(now, "program %.12s is adopted", q.Program.SHA256)), next, nil
}

// revoked reports whether supervisors start a program no more, since its signer was revoked.
func (c *Core) revoked(a cluster.Artefact) bool {
	return c.cfg.Revoked != nil && c.cfg.Revoked(a.Signer)
}

// keyProblems warns of what would keep the topology's workers from their next start.
func (c *Core) keyProblems(r *cluster.Record) (all []health.Problem) {
	if !r.Status.Running() {
		return nil
	}
	warn := func(format string, args ...any) {
		all = append(all, health.Problem{Kind: health.Keys, Text: fmt.Sprintf(format, args...)})
	}
	if c.revoked(r.Artefact) {
		warn("the user who signed its program is revoked, so a worker that ends is not started again: "+
			"\"askback adopt %s\" keeps the job", r.Spec.Name)
	}
	if why := c.lacksKey(r.Secrets(), r.Tags); why != "" {
		warn("%s; \"askback secret %s\" gives them again", why, r.Spec.Name)
	}
	return all
}
