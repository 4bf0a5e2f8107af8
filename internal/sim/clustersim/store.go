package clustersim

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/msgid"
)

// A store is a model of the stream of a savepoint.
type store struct {
	written  time.Duration
	tasks    int                  // that write it
	heads    map[msgid.Alias]bool // tasks that have written ahead
	ends     map[msgid.Alias]int  // how often their instance had moved when they wrote the rest
	uploaded bool                 // it is complete, and came from a file
	damaged  bool                 // it was complete, and has lost its last blocks
	flight   bool                 // it holds a tuple for the receiver
	saved    bool                 // a user was told that it is complete
	reader   cluster.Instance     // the first that has begun from it
}

func (s *store) begun() bool    { return s.uploaded || s.tasks > 0 && len(s.heads) == s.tasks }
func (s *store) complete() bool { return s.uploaded || s.tasks > 0 && len(s.ends) == s.tasks }

func storeOf(i cluster.Instance, id string) core.Store { return core.Store{Topology: i.Name(), ID: id} }

func (w *World) makeStore(name core.Store) *store {
	if w.stores[name] == nil {
		w.stores[name] = &store{written: w.now, heads: map[msgid.Alias]bool{}, ends: map[msgid.Alias]int{}}
	}
	return w.stores[name]
}

func (w *World) storeNames() []core.Store {
	return slices.SortedFunc(maps.Keys(w.stores), func(a, b core.Store) int {
		return cmp.Or(cmp.Compare(a.Topology, b.Topology), cmp.Compare(a.ID, b.ID))
	})
}

// age returns how long a store has not been written. Nobody waits for core.KeepStores: it is over once faults have healed and users
// are content, except for a store that a leader without faults must delete at once.
func (w *World) age(s *store) time.Duration {
	if !w.faulty && w.judgeUsers() == "" && (s.saved || s.uploaded || w.scenario.Faults != 0) {
		return core.KeepStores
	}
	return w.now - s.written
}

// prepareHandover makes the store of an attempt, and the log of its next instance.
func (t *term) prepareHandover(r *cluster.Record) {
	h := r.Handover
	name := storeOf(r.Instance, h.ID)
	done := func(err error) { t.enqueue(func(context.Context) { t.loop.Prepared(name, err) }) }
	if h.Is(cluster.ForRestore) {
		t.makeLog(h.Next.Instance, func(err error) {
			if err != nil {
				done(err)
				return
			}
			t.checkPoints(r, true, done)
		})
		return
	}
	call(&t.proc, 0, func() (*store, error) { return t.w.makeStore(name), nil }, func(_ *store, err error) {
		if err != nil || h.Next == nil {
			done(err)
			return
		}
		t.makeLog(h.Next.Instance, done)
	})
}

// sweepStores passes the list of existing stores to the loop.
func (t *term) sweepStores() {
	var ages []time.Duration
	call(&t.proc, 0, func() ([]core.Store, error) {
		names := t.w.storeNames()
		for _, name := range names {
			ages = append(ages, t.w.age(t.w.stores[name]))
		}
		return names, nil
	}, func(names []core.Store, _ error) {
		t.enqueue(func(context.Context) {
			for i, name := range names {
				t.loop.StoreFound(t.clock(), name, t.clock().Add(-ages[i]))
			}
		})
	})
}

func (t *term) deleteStore(name core.Store) {
	call(&t.proc, 0, func() (struct{}, error) {
		if t.w.stores[name] != nil && !t.w.bug(StoreLeft) {
			t.w.log(t.name, "deletes store %s", name.ID)
			t.w.oracle.storeDeleted(name)
			delete(t.w.stores, name)
		}
		return struct{}{}, nil
	}, func(_ struct{}, err error) {
		if err == nil {
			t.enqueue(func(context.Context) { t.loop.StoreDeleted(name) })
		}
	})
}
