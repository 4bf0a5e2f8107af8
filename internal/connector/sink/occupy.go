package sink

import (
	"context"
)

// Occupied reports whether the task's own cell must not be empty.
func (r *Runtime) Occupied() bool { return r.occupied }

// Noted sets that from a snapshot.
func (r *Runtime) Noted(occupied bool) { r.occupied = occupied && !r.void }

// planOccupation has the task call Occupy, unless its snapshot follows such a call.
func (r *Runtime) planOccupation() {
	if r.can.Occupy == nil || r.occupied || r.void {
		return
	}
	if !r.task.Strategy.KeepsIDs() {
		return
	}
	r.move.Outage.Occupy = append(r.move.Outage.Occupy, func(ctx context.Context) error {
		err := r.can.Occupy(ctx)
		r.occupied = err == nil
		return err
	})
}

// GoOnWith is the remedy for a position that is gone. For option, see Expect.
func GoOnWith(option string) string {
	return "Bring that back, or resume with the sink declared " + option +
		", which keeps all state and writes the values since the last snapshot again; then drain and remove the option"
}
