package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// An Outcome is a handover that is done, with the record of its topology then.
type Outcome struct {
	Record *cluster.Record
	cluster.HandoverResult
}

// Steps returns the steps of a running topology, with the forms of their state.
func (c *Client) Steps(ctx context.Context, name string) (*savepoint.Manifest, error) {
	return ask[*savepoint.Manifest](ctx, c, cluster.Operate, cluster.VerbSteps, cluster.NameRequest{Name: name})
}

// Rollback moves the state of a topology to the program that it had before its last upgrade, and waits for that. Doing, which may
// be nil, is called with each stage.
func (c *Client) Rollback(ctx context.Context, name string, choices savepoint.Choices, doing func(string)) (*Outcome, error) {
	q := cluster.RollbackRequest{Name: name, Choices: choices, Nonce: rand.Text()}
	r, err := c.change(ctx, cluster.VerbRollback, name, q)
	if err != nil {
		return nil, err
	}
	done, err := c.handed(ctx, r, q.Nonce, doing)
	if cluster.CodeOf(err) == cluster.CodeConflict && rescaledSinceUpgrade(r) {
		err = fmt.Errorf("%w\na rollback undoes the rescales since the upgrade: to keep the present numbers of tasks, "+
			"give the earlier program to \"askback upgrade %s\"", err, name)
	}
	return done, err
}

func rescaledSinceUpgrade(r *cluster.Record) bool {
	return r.Previous != nil && !maps.Equal(r.Previous.Rescaled, r.Rescaled)
}

// handoverEvery is how often the progress of a handover is read.
const handoverEvery = 50 * time.Millisecond

// handed waits for the handover that a request has begun. If it has failed, the error is a *cluster.RequestError of CodeConflict.
func (c *Client) handed(ctx context.Context, r *cluster.Record, nonce string, doing func(string)) (_ *Outcome, err error) {
	name, said := r.Spec.Name, ""
	for {
		switch result, h := r.Handed(nonce), r.Handover; {
		case result != nil && (result.Failed == "" || result.Unconfirmed):
			return &Outcome{r, *result}, nil
		case result != nil && (r.Status == cluster.Active || r.Status == cluster.Inactive) && result.Kind != cluster.ForStart:
			return nil, cluster.CodeConflict.Errorf("the %s has failed, and %s goes on as it was: %s", result.Kind, name, result.Failed)
		case result != nil && r.Status == cluster.Failed && result.Kind == cluster.ForStart:
			return nil, cluster.CodeConflict.Errorf("%s has not begun from the savepoint: %s\nremove it with \"askback kill %[1]s --wait 0s\" before you submit it again", name, cmp.Or(r.Reason, result.Failed))
		case result != nil && r.Status == cluster.Failed && r.Since.Before(result.At):
			return nil, cluster.CodeConflict.Errorf("the %s has failed, and %s stays as it was, with all its state: %s\n"+
				"a program with the same plan can also go on from the log, by \"askback submit --resume\"", result.Kind, name, result.Failed)
		case result != nil:
			return nil, cluster.CodeConflict.Errorf("the %s has failed, and %s is %s: %s", result.Kind, name, r.Status, result.Failed)
		case r.Status == cluster.Killing:
			return nil, cluster.CodeConflict.Errorf("%s was killed meanwhile", name)
		case h == nil || h.Nonce != nonce:
			return nil, cluster.CodeConflict.Errorf("%s is %s, and knows no result of this request: it may have been submitted anew; \"askback explain %[1]s\" shows what has happened", name, r.Status)
		}
		stage := r.Handover.Doing
		if r.Shortage != "" {
			stage += " (short: " + r.Shortage + ")"
		}
		if stage != said && doing != nil {
			said = stage
			doing(stage)
		}
		if r, err = c.recordAfter(ctx, handoverEvery, name); cluster.CodeOf(err) == cluster.CodeNotFound {
			return nil, cluster.CodeConflict.Errorf("%s was killed meanwhile", name)
		} else if err != nil {
			return nil, &UnknownError{Check: "askback describe " + name, Err: err}
		}
	}
}
