package core

import (
	"cmp"
	"maps"
	"slices"

	"github.com/askback/askback/internal/cluster"
)

// Slots are the managers of a supervisor.
type Slots interface {
	// Managed returns the slots that have a manager.
	Managed() []cluster.WorkerSlot
	// Update has the manager of a slot, if there is one, know what is desired; nil is that its process is to end and its
	// files are to be removed.
	Update(cluster.WorkerSlot, *Desired)
	// Launch makes the manager of a slot, which has none.
	Launch(cluster.WorkerSlot, *Desired)
}

// A Reconciler compares the records with the managers that there are.
type Reconciler struct {
	supervisor string
	slots      Slots
	desired    map[string]map[cluster.WorkerSlot]*Desired // by topology
	running    map[string]*cluster.Record                 // of all hosts, by topology
	known      bool                                       // all records have been seen
}

// NewReconciler returns the reconciler of a supervisor, which knows no record yet.
func NewReconciler(supervisor string, s Slots) *Reconciler {
	return &Reconciler{supervisor: supervisor, slots: s, desired: map[string]map[cluster.WorkerSlot]*Desired{}, running: map[string]*cluster.Record{}}
}

// Known reports whether all records have been seen.
func (r *Reconciler) Known() bool { return r.known }

// Change puts a change of a record in force. Before all records are known it is only noted: a replica that lags behind may
// show one by which tasks are placed here that have long been elsewhere, and a worker that started would fence them.
func (r *Reconciler) Change(c *cluster.Change) {
	was, now := r.desired[c.Name], DesiredBy(c, r.supervisor)
	if r.desired[c.Name] = now; len(now) == 0 {
		delete(r.desired, c.Name)
	}
	if delete(r.running, c.Name); c.Record != nil && c.Record.Status.Running() {
		r.running[c.Name] = c.Record
	}
	if !r.known {
		return
	}
	for _, slot := range inOrder(was) {
		if now[slot] == nil {
			r.slots.Update(slot, nil)
		}
	}
	for _, slot := range inOrder(now) {
		r.update(slot)
	}
	for _, slot := range r.slots.Managed() { // those of an earlier instance, which an earlier run has left
		if slot.Instance.Name() == c.Name && now[slot] == nil && was[slot] == nil {
			r.slots.Update(slot, nil)
		}
	}
}

// inOrder returns the slots of a map, sorted.
func inOrder(slots map[cluster.WorkerSlot]*Desired) []cluster.WorkerSlot {
	return slices.SortedFunc(maps.Keys(slots), Compare)
}

// Compare orders slots of one supervisor, by instance, then by number.
func Compare(a, b cluster.WorkerSlot) int {
	return cmp.Or(cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.Number, b.Number))
}

// update sends the manager of a slot its desired state.
func (r *Reconciler) update(slot cluster.WorkerSlot) {
	w := r.desired[slot.Instance.Name()][slot]
	switch {
	case w == nil:
	case slices.Contains(r.slots.Managed(), slot):
		r.slots.Update(slot, w)
	default:
		r.slots.Launch(slot, w)
	}
}

// CaughtUp notes that all records are known: they are put in force. Workers that an earlier run has left, and that are in
// no record, are stopped.
func (r *Reconciler) CaughtUp() {
	r.known = true
	for _, name := range slices.Sorted(maps.Keys(r.desired)) {
		for _, slot := range inOrder(r.desired[name]) {
			r.update(slot)
		}
	}
	for _, slot := range r.slots.Managed() {
		if r.desired[slot.Instance.Name()][slot] == nil {
			r.slots.Update(slot, nil)
		}
	}
}

// Ended must be called when a manager has ended and is no longer one of Managed. Its slot may be wanted again meanwhile.
func (r *Reconciler) Ended(slot cluster.WorkerSlot) {
	if r.known {
		r.update(slot)
	}
}

// Running returns the records of the instances that run, here or elsewhere, by name.
func (r *Reconciler) Running() []*cluster.Record {
	var all []*cluster.Record
	for _, name := range slices.Sorted(maps.Keys(r.running)) {
		all = append(all, instances(r.running[name])...)
	}
	return all
}
