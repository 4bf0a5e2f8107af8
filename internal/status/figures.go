package status

// Marks counts the items among a task's consumed and emitted tuples that are no tuples of the
// program: watermarks, ends of inputs, and what strategy ack adds.
type Marks struct {
	ConsumedMarks uint64 `json:"consumed_marks,omitempty"` // of consumed_tuples: watermarks, ends of inputs and other marks
	EmittedMarks  uint64 `json:"emitted_marks,omitempty"`  // the same of emitted_tuples
	AllMarks      bool   `json:"all_marks,omitempty"`      // left out: these two lack some marks, which were not counted
}

// AddMarks adds those of another task.
func (m *Marks) AddMarks(other Marks) {
	m.ConsumedMarks += other.ConsumedMarks
	m.EmittedMarks += other.EmittedMarks
	m.AllMarks = m.AllMarks && other.AllMarks
}

// A StepState is the keyed state of one step in one task.
type StepState struct {
	Step  string `json:"step"`
	Keys  int    `json:"keys"`  // entries of all its maps
	Bytes int    `json:"bytes"` // the memory that they take, without what values refer to
}
