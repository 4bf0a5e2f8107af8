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
	w, next, err := c.Activate(now, q.Name, true)
	if w != nil {
		next.Skips = append(slices.Clone(r.Skips[max(0, len(r.Skips)+1-mostSkips):]), q.Tuple)
		w.Events[0].Text += ", and skips tuple " + q.Tuple
	}
	return w, next, err
}
