package cluster

// Flushes reports whether a start, which may be nil, has tuples in flight yet to be processed.
func (s *Start) Flushes() bool { return s != nil && s.Flush }

// Saves reports whether the tasks write their state for a handover, which may be nil.
func (h *Handover) Saves() bool { return h != nil && h.Attempt > 0 && h.Kind != ForRestore }
