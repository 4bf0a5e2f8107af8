package client

import (
	"context"
	"crypto/rand"

	"github.com/askback/askback/internal/cluster"
)

// Scrub has a topology go on as another instance that has only its present state, and waits for that. Doing, which may
// be nil, is called with each stage.
func (c *Client) Scrub(ctx context.Context, name string, doing func(string)) (*Outcome, error) {
	if _, err := c.Describe(ctx, name); err != nil {
		return nil, err
	}
	q := cluster.ScrubRequest{Name: name, Nonce: rand.Text()}
	r, err := c.change(ctx, cluster.VerbScrub, name, q)
	if err != nil {
		return nil, err
	}
	return c.handed(ctx, r, q.Nonce, doing)
}
