package rules

// StoresByMsgpack reports whether keyed state stores values as formats 1 and 2 did. They used a MarshalBinary even if
// it was that of an embedded field, a tuple for a value of a join, and the reflection of package msgpack for what
// had no plain form. So a restored time was in UTC, and in the zone of the machine if it was the key of a map.
func (r Rules) StoresByMsgpack() bool { return r.upTo(Second) }

// DistinctByEquality reports whether Distinct tells values apart by ==, as it did in formats 1 and 2. It counted each
// NaN, and an instant once for each zone.
func (r Rules) DistinctByEquality() bool { return r.upTo(Second) }

// StateInSnapshots reports whether keyed state of any size is part of its snapshots, as it was up to
// format 5. Those releases know no files.
func (r Rules) StateInSnapshots() bool { return r.upTo(Fifth) }

// HasSavepoints reports whether steps export and import their state. Up to format 4 they did not. A log of a later
// one may have tasks without a snapshot, which begin from its savepoint again.
func (r Rules) HasSavepoints() bool { return !r.upTo(Fourth) }

// StoresHomes reports whether keyed state stores by which hash the tuples of its entries are routed.
// Releases 0.1 and 0.2 refuse a snapshot with a map that they do not open.
func (r Rules) StoresHomes() bool { return !r.upTo(Sixth) }

// WholePositions reports whether each snapshot of a spout has its whole position. Releases 0.1 and
// 0.2 cannot read a delta.
func (r Rules) WholePositions() bool { return r.upTo(Sixth) }

// LogsReads reports whether a task records how far readers have seen its state. Up to format 7 a record
// of determinants had no such entry, so readers wait for a snapshot.
func (r Rules) LogsReads() bool { return !r.upTo(Seventh) }

// InlinesIncrements reports whether a small increment is one entry of the task log. Release 0.3 would take that for
// a damaged one.
func (r Rules) InlinesIncrements() bool { return !r.upTo(Seventh) }
