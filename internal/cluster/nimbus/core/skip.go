package core

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// mostSkips bounds Record.Skips. A task that still needs an older one fails at its tuple again.
const mostSkips = 256

// Skip activates a failed topology without the tuple that its failure names. Without a Write the
// request is a repeated one.
func (c *Core) Skip(now time.Time, q *cluster.SkipRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name)
	if err != nil {
		return nil, nil, err
	}
	r := t.record
	switch f := r.Failure; {
	case f != nil && f.Skip != "" && f.Skip == q.Tuple:
	case slices.Contains(r.Skips, q.Tuple):
		return nil, r, nil
	case f == nil || f.Skip == "":
		return nil, nil, cluster.CodeConflict.Errorf("%s has not failed at a tuple that can be skipped: see \"askback describe %[1]s\"", q.Name)
	default:
		return nil, nil, cluster.CodeConflict.Errorf("%s has failed at tuple %s, not at %.80q: see \"askback describe %[1]s\"", q.Name, f.Skip, q.Tuple)
	}
	if !c.ready(now) { // the releases of the supervisors are not known yet
		return nil, nil, cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and waits for its supervisors' heartbeats")
	}
	if why := c.unskippable(r); why != "" {
		return nil, nil, cluster.CodeConflict.Errorf("%s would fail at the tuple again, since %s: do that, and skip again; its workers go on meanwhile", q.Name, why)
	}
	w, next, err := c.Activate(now, q.Name, true)
	if w != nil {
		next.Skips = append(slices.Clone(r.Skips[max(0, len(r.Skips)+1-mostSkips):]), q.Tuple)
		w.Events[0].Text += ", and skips tuple " + q.Tuple
	}
	return w, next, err
}

// unskippable names a supervisor that would not pass Record.Skips on to the failed task; "" if there
// is none. A task whose host is silent may move to any other.
func (c *Core) unskippable(r *cluster.Record) string {
	for _, p := range r.Placement {
		if h := c.hosts[p.Supervisor]; slices.Contains(p.Tasks, r.Failure.Task) && h != nil && c.up(h) && h.heartbeat != nil {
			if h.heartbeat.Parks {
				return ""
			}
			return c.hostWithoutParking(p.Supervisor)
		}
	}
	return c.hostWithoutParking()
}
