package core

import (
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// Scrub decides that the state of a topology moves to another instance of the same program. As after any handover, the
// log, the restore points and the workers' files of the earlier instance are deleted whole, and with them all that is
// left of deleted keys. Without a Write it is under way, or done.
func (c *Core) Scrub(now time.Time, q *cluster.ScrubRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	if err != nil {
		return nil, nil, err
	}
	r := t.record
	if handed(r, q.Nonce) {
		return nil, r, nil
	}
	if err := c.exportable(t); err != nil {
		return nil, nil, err
	}
	if r.Status == cluster.Failed {
		return nil, nil, cluster.CodeConflict.Errorf("%s: repair it before it is scrubbed", statusSince(r))
	}
	next := &cluster.Successor{Deploy: r.Deploy(), Parallel: r.Parallel, Rescaled: r.Rescaled}
	next.Spec.Plan = r.Plan() // not that of the instance's frames
	w := c.begin(now, t, &cluster.Handover{Kind: cluster.ForScrub, Nonce: q.Nonce, Next: next}, "")
	return w, w.Record, nil
}

// scrubbed reports whether a store was written before a scrub of a record, which may be nil. The leader of that scrub
// may not have lived to delete it. The store of a savepoint is still the client's to read, and a store of an earlier
// topology of the same name may be that of a savepoint.
func scrubbed(r *cluster.Record, id string, written time.Time) (since bool) {
	if r == nil {
		return false
	}
	isOwn := !written.Before(r.Submitted)
	for _, h := range r.Handovers {
		if h.Kind == cluster.ForSavepoint && h.ID == id {
			return false
		}
		isOwn = isOwn || h.ID == id // the savepoint of a start is uploaded before the submission
		since = since || h.Kind == cluster.ForScrub && h.Failed == "" && written.Before(h.At)
	}
	return since && isOwn
}
