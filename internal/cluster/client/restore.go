package client

import (
	"context"
	"crypto/rand"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// Restore has the topology of a record go on from its restore point, and waits for that. Without
// s.Path it keeps its program. The new workers compare the program with the state.
//
// Nimbus waits for no client, so a dry run comes first. The restore follows only if proceed returns
// true for its outcome; otherwise that outcome is the result.
func (c *Client) Restore(ctx context.Context, r *cluster.Record, s Submission, choices savepoint.Choices, proceed func(dry *Outcome) bool, doing func(string)) (*Outcome, error) {
	if err := r.Restorable(); err != nil { // before the program is run and uploaded
		return nil, err
	}
	m := &Move{s: s}
	if s.Path != "" {
		choices.Restore = true
		m.s.Name, m.s.Resume, m.s.move.Upgrade, m.s.move.Choices = r.Spec.Name, true, true, choices
		d, err := c.Describe(ctx, r.Spec.Name)
		if err == nil {
			m.s.keepSecrets(d)
			err = m.describe(ctx) // reads the secrets
		}
		if err == nil {
			err = m.keep(ctx, r)
		}
		if err == nil {
			err = m.describe(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
	run := func(dry bool) (*Outcome, error) {
		if m.s.move.DryRun = dry; s.Path != "" {
			return c.Move(ctx, m, doing)
		}
		q := cluster.RestoreRequest{Name: r.Spec.Name, Choices: choices, DryRun: dry, Nonce: rand.Text()}
		r, err := c.change(ctx, cluster.VerbRestore, q.Name, q)
		if err != nil {
			return nil, err
		}
		return c.handed(ctx, r, q.Nonce, doing)
	}
	if dry, err := run(true); err != nil || !proceed(dry) {
		return dry, err
	}
	return run(false)
}
