package rules

// FlattensValuesForSinks reports whether a stream to a sink of PostgreSQL is as any other. In release 0.1 it had no
// place for the zone of a time, and one form for nil and for empty bytes.
func (r Rules) FlattensValuesForSinks() bool { return r == First }

// RecordsTurnsByTick reports whether the log of a typed sink that goes by message ids holds the turns of its one input
// only if it has a tick. In release 0.1 the form of that log therefore depended on the size of the sink's batches.
func (r Rules) RecordsTurnsByTick() bool { return r == First }
