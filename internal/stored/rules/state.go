package rules

// StoresByMsgpack reports whether keyed state stores values as formats 1 and 2 did. They used a MarshalBinary even if
// it was that of an embedded field, a tuple for a value of a join, and the reflection of package msgpack for what
// had no plain form. So a restored time was in UTC, and in the zone of the machine if it was the key of a map.
func (r Rules) StoresByMsgpack() bool { return r.upTo(Second) }

// DistinctByEquality reports whether Distinct tells values apart by ==, as it did in formats 1 and 2. It counted each
// NaN, and an instant once for each zone.
func (r Rules) DistinctByEquality() bool { return r.upTo(Second) }

// HasSavepoints reports whether steps export and import their state. Up to format 4 they did not. A log of a later
// one may have tasks without a snapshot, which begin from its savepoint again.
func (r Rules) HasSavepoints() bool { return !r.upTo(Fourth) }
