package core

import (
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// The file of a savepoint is written by the command that has asked for it, which then reports the
// outcome. A killed command reports nothing, so silence counts as a failure. That is not written to
// the record: a command that was only slow corrects it by its next request.

// fetchSilence is longer than a command waits for an answer.
const fetchSilence = 15 * time.Second

// Fetched notes that a command reads a store.
func (c *Core) Fetched(now time.Time, s Store) {
	t := c.topologies[s.Topology]
	if t == nil {
		return
	}
	if t.fetched == nil {
		t.fetched = map[string]time.Time{}
	}
	t.fetched[s.ID] = now
	maps.DeleteFunc(t.fetched, func(_ string, at time.Time) bool { return now.Sub(at) > fetchSilence })
}

// results returns the record's Handovers, with the savepoints of silent commands as failed.
func (t *topology) results(now time.Time) []cluster.HandoverResult {
	all := slices.Clone(t.record.Handovers)
	for i, h := range all {
		if h.Fetching() && min(now.Sub(h.At), now.Sub(t.fetched[h.ID])) > fetchSilence {
			all[i].Failed = "its command fell silent before it reported a whole file: take another one"
		}
	}
	return all
}

// EndSavepoint records what has become of a file. Without a Write nothing waits for that.
func (c *Core) EndSavepoint(now time.Time, q *cluster.EndSavepointRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, cluster.CheckName("nonce", q.Nonce, msgid.MaxName))
	if err != nil {
		return nil, nil, err
	}
	if h := t.record.Handover; h.Is(cluster.ForSavepoint) && h.Nonce == q.Nonce && q.Failed != "" {
		w := c.performHandover(now, t, t.record.Lifecycle().Abandon(q.Failed, false))
		return w, w.Record, nil
	}
	next := t.change()
	next.Handovers = slices.Clone(next.Handovers)
	h := next.Handed(q.Nonce)
	if h == nil || !h.Unconfirmed {
		return nil, t.record, nil
	}
	c.spent[Store{q.Name, h.ID}] = true
	if h.Unconfirmed, h.Failed = false, shorten(q.Failed); h.Failed != "" {
		return t.write(next, news(now, "savepoint %s has no file: %s", h.ID, h.Failed)), next, nil
	}
	if h.At.After(next.Backup.At) {
		next.Backup.At = h.At
	}
	return t.write(next, news(now, "savepoint %s is whole in %s", h.ID, h.Detail)), next, nil
}
