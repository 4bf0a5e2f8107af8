package client

import (
	"context"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
)

// Adopt signs the program of a topology, and the one that a rollback returns to, in place of their submitters.
func (c *Client) Adopt(ctx context.Context, name string) (*cluster.Record, error) {
	if c.user.Key() == "" {
		return nil, cluster.CodeConflict.Errorf("a cluster without credentials runs everybody's programs, " +
			"so there is nothing to adopt")
	}
	d, err := c.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	q := cluster.AdoptRequest{Name: name}
	if q.Program, err = c.signAgain(name, d.Record.Deploy()); err != nil {
		return nil, err
	}
	if p := d.Record.Previous; p != nil {
		before, err := c.signAgain(name, p.Deploy)
		if err != nil {
			return nil, err
		}
		q.Previous = &before
	}
	return c.change(ctx, cluster.VerbAdopt, name, q)
}

// signAgain returns the artefact of a topology's program with this user's signature.
func (c *Client) signAgain(name string, d cluster.Deploy) (cluster.Artefact, error) {
	a, statement := d.Artefact, artefact.OfDeploy(d)
	statement.Name = name
	if err := c.verify(a, statement); err != nil {
		return a, err
	}
	err := artefact.Sign(c.user, statement, &a)
	return a, err
}

// verify returns an error unless a user of this user's cluster has signed a statement, revoked or not. So nimbus cannot
// have a user sign what nobody has submitted.
func (c *Client) verify(a cluster.Artefact, s artefact.Statement) error {
	return artefact.Verify(a, s, artefact.TrustOf(c.user))
}
