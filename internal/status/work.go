package status

// Work is the counts of a task from which its rate follows. They exclude marks.
type Work struct {
	Consumed, Emitted uint64
	Read              uint64 // see Figures.ProcessReadRecords
	marks             uint64
}

// WorkOf returns the work of a task that has consumed and emitted so many items, and read so many records.
func WorkOf(consumed, emitted, read uint64, m Marks) Work {
	return Work{
		Consumed: minus(consumed, m.ConsumedMarks), Emitted: minus(emitted, m.EmittedMarks),
		Read: read, marks: m.ConsumedMarks + m.EmittedMarks,
	}
}

// Work returns that of the task.
func (t *Task) Work() Work { return WorkOf(t.Consumed, t.Emitted, t.ProcessReadRecords, t.Marks) }

// Loading reports whether the task has yet to read its counts from its log. A rate since then would include its
// whole past.
func (t *Task) Loading() bool {
	return (t.State == Starting || t.State == Restoring || t.State == Restarting) && t.Consumed+t.Emitted == 0
}

// Follows reports whether the counts go on from earlier ones. A new process counts records from zero. A restored
// task may have forgotten marks, which would then count as new tuples.
func (w Work) Follows(earlier Work) bool { return w.Read >= earlier.Read && w.marks >= earlier.marks }

// ReadSince returns the records that a source has read since earlier counts.
func (w Work) ReadSince(earlier Work) uint64 { return minus(w.Read, earlier.Read) }

// ConsumedSince returns the tuples that the task has consumed since earlier counts.
func (w Work) ConsumedSince(earlier Work) uint64 { return minus(w.Consumed, earlier.Consumed) }

// EmittedSince returns the tuples that the task has emitted since earlier counts, on all its channels together.
func (w Work) EmittedSince(earlier Work) uint64 { return minus(w.Emitted, earlier.Emitted) }

// minus stops at zero: a task that is being restored counts less for a moment.
func minus(a, b uint64) uint64 { return a - min(a, b) }
