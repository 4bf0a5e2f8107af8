package cluster

// FlightVersion is the first Spec.Savepoint of programs that can be parked, and can begin with
// tuples in flight.
const FlightVersion = 2

// UsesParking reports whether the record has orders that a nimbus or supervisor without parking
// would drop. New input would then overtake the tuples in flight, so they must refuse the record.
func (r *Record) UsesParking() bool {
	next := r.Successor()
	return r.Parked != "" || r.Start.Flushes() || next != nil && next.Start.Flush
}

// Flushes reports whether a start, which may be nil, has tuples in flight yet to be processed.
func (s *Start) Flushes() bool { return s != nil && s.Flush }

// Saves reports whether the tasks write their state for a handover, which may be nil.
func (h *Handover) Saves() bool { return h != nil && h.Attempt > 0 && h.Kind != ForRestore }
