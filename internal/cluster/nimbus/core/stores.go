package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// A Store names the store of a savepoint.
type Store struct{ Topology, ID string }

// KeepStores is how long a store that no topology needs is kept after its last block: a client may yet read it, or submit from it.
const KeepStores = time.Hour

// Unprepared returns the records whose handover waits for its store, and for the log of its next instance. It returns each attempt
// once: Prepared must follow.
func (c *Core) Unprepared() (all []*cluster.Record) {
	for _, t := range c.topologies {
		if h := t.record.Handover; h != nil && h.Step == lifecycle.Preparing && !t.attempt.asked {
			t.attempt.asked = true
			all = append(all, t.record)
		}
	}
	slices.SortFunc(all, func(a, b *cluster.Record) int { return cmp.Compare(a.Instance, b.Instance) })
	return all
}

// Prepared notes that the store and the log of an attempt are made, or why not.
func (c *Core) Prepared(s Store, err error) {
	t := c.topologies[s.Topology]
	switch {
	case !c.NeedsStore(s): // the attempt has ended meanwhile
		c.spent[s] = true
	case t == nil || t.attempt.id != s.ID:
	case err != nil:
		t.attempt.lack = err.Error()
	default:
		t.attempt.prepared = true
	}
}

// storesOf returns the IDs of the stores that the workers of a record, which may be nil, write or read.
func storesOf(r *cluster.Record) (ids []string) {
	if r != nil && r.Start != nil {
		ids = append(ids, r.Start.ID)
	}
	if r != nil {
		for _, p := range r.Point.All() {
			ids = append(ids, p.ID)
		}
	}
	if r != nil && r.Handover != nil {
		ids = append(ids, r.Handover.ID)
	}
	return slices.DeleteFunc(ids, func(id string) bool { return id == "" })
}

// NeedsStore reports whether a topology writes or reads a store, or is about to.
func (c *Core) NeedsStore(s Store) bool {
	if p := c.pending[s.Topology]; p != nil && p.Request.From != nil && p.Request.From.ID == s.ID {
		return true
	}
	return slices.Contains(storesOf(c.Record(s.Topology)), s.ID)
}

// retireStores notes the stores that a record no longer speaks of. That of a complete savepoint is the client's to read.
func (c *Core) retireStores(was, is *cluster.Record) {
	for _, id := range storesOf(was) {
		saved := is != nil && slices.ContainsFunc(is.Handovers, func(h cluster.HandoverResult) bool {
			return h.ID == id && h.Kind == cluster.ForSavepoint && h.Failed == ""
		})
		if !saved && !slices.Contains(storesOf(is), id) {
			c.spent[Store{was.Spec.Name, id}] = true
		}
	}
}

// StoreFound notes a store that exists, and when it was written last.
func (c *Core) StoreFound(now time.Time, s Store, written time.Time) {
	over := now.Sub(written) >= KeepStores || scrubbed(c.Record(s.Topology), s.ID, written)
	if over && !c.NeedsStore(s) {
		c.spent[s] = true
	}
}

// DeletableStores returns the stores that can be deleted. StoreDeleted must follow for each one that is gone.
func (c *Core) DeletableStores() []Store {
	maps.DeleteFunc(c.spent, func(s Store, _ bool) bool { return c.NeedsStore(s) })
	return slices.SortedFunc(maps.Keys(c.spent), func(a, b Store) int { return cmp.Or(cmp.Compare(a.Topology, b.Topology), cmp.Compare(a.ID, b.ID)) })
}

// StoreDeleted must be called when a store is gone.
func (c *Core) StoreDeleted(s Store) { delete(c.spent, s) }
