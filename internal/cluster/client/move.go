package client

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
)

// moveEvery is how often the progress of a move is read.
const moveEvery = 200 * time.Millisecond

// DrainHost has the workers of a supervisor moved away, or lets it have some again. It does not wait for that.
func (c *Client) DrainHost(ctx context.Context, q cluster.DrainHostRequest) (*cluster.DrainHostReply, error) {
	left, err := ask[*cluster.DrainHostReply](ctx, c, cluster.Operate, cluster.VerbDrainHost, q)
	return left, unknown(err, "askback list")
}

// AwaitEmpty waits until a drained supervisor has no workers. It calls progress with what is left meanwhile.
func (c *Client) AwaitEmpty(ctx context.Context, left *cluster.DrainHostReply, progress func(*cluster.DrainHostReply)) (*cluster.DrainHostReply, error) {
	q := cluster.DrainHostRequest{Name: left.Name, Look: true}
	for left.Drained && left.Workers > 0 {
		progress(left)
		err := retry.Sleep(ctx, moveEvery)
		if err == nil {
			left, err = ask[*cluster.DrainHostReply](ctx, c, cluster.Operate, cluster.VerbDrainHost, q)
		}
		if err != nil {
			return nil, fmt.Errorf("supervisor %s is not empty yet, and the same command waits again: %w", q.Name, err)
		}
	}
	if !left.Drained {
		return nil, &cluster.RequestError{Code: cluster.CodeConflict, Text: fmt.Sprintf("the drain of supervisor %s was undone meanwhile", q.Name)}
	}
	return left, nil
}

// AwaitMove waits until the tasks of a record that Rebalance has returned have moved, and returns the record then.
func (c *Client) AwaitMove(ctx context.Context, r *cluster.Record) (_ *cluster.Record, err error) {
	for name := r.Spec.Name; r.Move == cluster.MoveRebalance; {
		if r, err = c.recordAfter(ctx, moveEvery, name); err != nil {
			return nil, fmt.Errorf("wait for the tasks of %s to move: %w", name, err)
		}
	}
	return r, nil
}
