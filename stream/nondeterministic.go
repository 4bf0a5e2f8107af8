package stream

import "slices"

// Nondeterministic declares that the step may emit other values for the same input, such as a TryMap that asks a service or
// a Map that reads the machine's clock. Its output and its state are then stored before the output is released, so a restore
// never contradicts what a later step has seen. The step may still be called again for a value whose output was not stored.
//
// The step is an operator of its own, as with Isolate, and each batch of its output waits for a write to the task log. A
// source cannot be declared so, nor can a step with Combine. For many calls at a time use Lookup.
func (s Stream[T]) Nondeterministic() Stream[T] {
	stepOf(s.t, s.from, "Nondeterministic").declareNondeterministic()
	return s
}

func (n *node) declareNondeterministic() {
	for _, p := range n.ports {
		if slices.ContainsFunc(p.edges, func(e edge) bool { return e.from.node.combines }) {
			n.t.reject(n.name, "Nondeterministic: Combine calls the step's function where the values are made, and nothing is stored there: leave Combine out")
		}
	}
	n.setNondeterministic()
}

// setNondeterministic fuses the step with none. A step behind it would see output that is not stored yet, and the state of
// a step before it would be stored with each batch.
func (n *node) setNondeterministic() {
	if n.kind == source {
		n.t.reject(n.name, "Nondeterministic: a source must emit the same values when it is read again: "+
			"move what may change into a step behind it and call Nondeterministic on that, declare LogAhead(true), or store the input first (package connect/journal)")
		return
	}
	n.nondeterministic, n.isolated = true, true
}
