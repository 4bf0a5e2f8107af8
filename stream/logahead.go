package stream

// LogAhead sets whether a source stores what it has read in the task log, before another task gets it.
// No replay then needs the input, which may vanish or change once it is stored. What is stored is the
// output of the source and of the steps that are fused with it, with the position behind it.
//
// It is on by default for files.Follow and for compacted Kafka topics; see Source. It needs the
// strategy backtrack. Any start may change it, also one after a crash. When a source has used its share
// of the log, it waits until the servers have synced it.
func (s Stream[T]) LogAhead(on bool) Stream[T] {
	stepOf(s.t, s.from, "LogAhead").setLogAhead(on)
	return s
}

//go:noinline
func (n *node) setLogAhead(on bool) {
	if n.kind != source {
		n.t.reject(n.name, "LogAhead is for the stream of a source (From): declare another step Nondeterministic")
		return
	}
	n.logAhead = &on
}
