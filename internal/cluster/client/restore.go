package client

import (
	"context"
	"crypto/rand"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// Restore has the topology of a record go on from its restore point, and waits for that. Without
// s.Path it keeps its program. The new workers compare the program with the state.
func (c *Client) Restore(ctx context.Context, r *cluster.Record, s Submission, choices savepoint.Choices, dry bool, doing func(string)) (*Outcome, error) {
	if err := r.Restorable(); err != nil { // a nimbus of an earlier release would take it for an upgrade
		return nil, err
	}
	if s.Path == "" {
		q := cluster.RestoreRequest{Name: r.Spec.Name, Choices: choices, DryRun: dry, Nonce: rand.Text()}
		r, err := c.change(ctx, cluster.VerbRestore, q.Name, q)
		if err != nil {
			return nil, err
		}
		return c.handed(ctx, r, q.Nonce, doing)
	}
	choices.Restore = true
	s.Name, s.Resume, s.move.Upgrade, s.move.Choices, s.move.DryRun = r.Spec.Name, true, true, choices, dry
	m := &Move{s: s}
	err := m.describe(ctx) // reads the secrets
	if err == nil {
		err = m.keep(ctx, r)
	}
	if err == nil {
		err = m.describe(ctx)
	}
	if err != nil {
		return nil, err
	}
	return c.Move(ctx, m, doing)
}
