package client

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/askback/askback/internal/cluster"
)

const (
	// deployEvery is how often the progress of a deploy is read.
	deployEvery = 50 * time.Millisecond
	// startWait is how long a deploy waits for the tasks of the new program. They may take longer, with much state.
	startWait = 30 * time.Second
)

// resubmit submits a program again that was refused, if the topology has other numbers of tasks than the program's own. It keeps them.
func (c *Client) resubmit(ctx context.Context, s Submission, refusal error) (*cluster.Record, error) {
	own := s.spec
	d, err := c.Describe(ctx, own.Name)
	if err != nil || len(d.Record.Rescaled) == 0 && maps.Equal(own.Parallelism(d.Record.Parallel), own.Parallelism(nil)) {
		return nil, refusal
	}
	if err := s.describe(ctx, cluster.Launch{Parallel: d.Record.Parallel, Rescaled: d.Record.Rescaled}); err != nil {
		return nil, fmt.Errorf("%s has the numbers of tasks %v: %w", own.Name, d.Record.Spec.Parallelism(nil), err)
	}
	return c.trySubmit(ctx, s)
}

// deployed waits until the topology runs the program of a submission with Resume, and returns its record then.
// The record still has a Drain if the tasks take longer than startWait.
func (c *Client) deployed(ctx context.Context, s Submission, r *cluster.Record) (_ *cluster.Record, err error) {
	if r.Drain == nil {
		return r, nil
	}
	name, instance, nonce := r.Spec.Name, r.Instance, r.Nonce
	if next := r.Next(); next != nil {
		nonce = next.Nonce
		if s.Draining != nil {
			s.Draining()
		}
	}
	var switched time.Time
	for {
		switch next := r.Next(); {
		case r.Instance != instance || r.Status == cluster.Killing:
			return nil, cluster.CodeConflict.Errorf("%s was killed meanwhile", name)
		case next != nil && next.Nonce == nonce:
		case r.Nonce != nonce && r.Status == cluster.Failed:
			return nil, cluster.CodeConflict.Errorf("%s has failed while it was drained, and keeps its program: %s; submit again to go on without a drain", name, r.Reason)
		case r.Nonce != nonce && r.Status == cluster.Completed:
			return nil, cluster.CodeConflict.Errorf("%s has completed while it was drained, with its former program", name)
		case r.Nonce != nonce && r.Reason != "":
			return nil, cluster.CodeConflict.Errorf("%s goes on as it was: %s; remove the cause and submit again, or add --no-drain if the program emits the same for the tuples under way", name, r.Reason)
		case r.Nonce != nonce:
			return nil, cluster.CodeConflict.Errorf("%s has another program: a later submission has overtaken this one", name)
		case r.Status == cluster.Failed:
			return nil, cluster.CodeConflict.Errorf("%s has failed with this program: %s", name, r.Reason)
		case r.Drain == nil:
			return r, nil
		case switched.IsZero():
			switched = time.Now()
		case time.Since(switched) > startWait:
			return r, nil
		}
		if r, err = c.recordAfter(ctx, deployEvery, name); err != nil && ctx.Err() != nil {
			return nil, fmt.Errorf("%w; the cluster goes on with the deploy, and \"askback describe %s\" shows its outcome", ctx.Err(), name)
		} else if err != nil {
			return nil, fmt.Errorf("the outcome of the deploy is unknown, \"askback describe %s\" shows it: %w", name, err)
		}
	}
}
