package core

import (
	"maps"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// CheckRescale decides whether a topology's numbers of tasks may change. It returns the worker to ask for its Spec, and
// the record's next Rescaled. With a Record, the change is under way or done.
func (c *Core) CheckRescale(
	now time.Time, q *cluster.RebalanceRequest,
) (slot cluster.WorkerSlot, steps map[string]int, r *cluster.Record, err error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return slot, nil, nil, err
	}
	r, steps = t.record, map[string]int{}
	maps.Copy(steps, r.Rescaled)
	maps.Copy(steps, q.Parallel)
	switch h := r.Handover; {
	case handed(r, q.Nonce), q.Nonce == "" && h.Is(cluster.ForRescale) && maps.Equal(h.Next.Rescaled, steps):
		return slot, nil, r, nil
	case q.Workers != 0:
		err = cluster.CodeBadRequest.Errorf("--workers and --parallel: ask for one after the other")
	case q.Nonce != "" && !msgid.ValidName(q.Nonce):
		err = cluster.CodeBadRequest.Errorf("%v", cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	default:
		err = c.exportable(t)
	}
	if err == nil && (len(r.Placement) == 0 || !c.ready(now)) {
		err = cluster.CodeUnavailable.Errorf("the tasks of %s are yet to begin: try again in a moment", q.Name)
	}
	if err != nil {
		return slot, nil, nil, err
	}
	return r.WorkerSlot(&r.Placement[0]), steps, nil, nil
}

// StartRescale decides that the state of a topology moves to an instance with that Spec.
func (c *Core) StartRescale(
	now time.Time, q *cluster.RebalanceRequest, spec *cluster.Spec,
) (*Write, *cluster.Record, error) {
	_, steps, r, err := c.CheckRescale(now, q)
	if err != nil || r != nil {
		return nil, r, err
	}
	if err := spec.Check(); err != nil {
		return nil, nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	t := c.topologies[q.Name]
	r = t.record
	if err := spec.Changes.Err(); err != nil {
		return nil, nil, cluster.CodeConflict.Errorf("%v", err)
	}
	if spec.Name != r.Spec.Name {
		return nil, nil, cluster.CodeConflict.Errorf("a worker of %s describes topology %s", q.Name, spec.Name)
	}
	if spec.Plan == r.Plan() && q.Choices.IsZero() {
		return nil, r, nil
	}
	n := &cluster.Successor{Deploy: r.Deploy(), Parallel: r.Parallel, Rescaled: steps, Choices: q.Choices}
	n.Spec = *spec
	n.Spec.Changes, n.Spec.Points = nil, r.Spec.Points
	w := c.begin(now, t, &cluster.Handover{Kind: cluster.ForRescale, Nonce: q.Nonce, Next: n}, "")
	return w, w.Record, nil
}
