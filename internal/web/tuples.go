package web

import (
	"slices"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status"
)

// A tally counts tuples without the marks between them.
type tally struct {
	Consumed, Emitted uint64
	AtMost            bool // some marks may be among them
}

func without(consumed, emitted uint64, marks status.Marks) tally {
	return tally{consumed - min(consumed, marks.ConsumedMarks), emitted - min(emitted, marks.EmittedMarks), !marks.AllMarks}
}

// tally returns the tuples among the items of a task or an operator.
func (m *moment) tally(consumed, emitted uint64, marks status.Marks) tally {
	t := without(consumed, emitted, marks)
	t.AtMost = t.AtMost && m.marked && consumed+emitted > 0
	return t
}

// hasMarks reports whether the channels may have carried marks: watermarks, the roots that the
// strategy's own operator follows, or the end of an input.
func (m *moment) hasMarks() bool {
	return m.timed() || len(m.Tasks) == 0 ||
		slices.ContainsFunc(m.Topology.Operators, func(o view.Operator) bool { return o.Kind == system }) ||
		slices.ContainsFunc(m.Tasks, func(t view.Task) bool { return t.State == "finishing" || t.State == "complete" })
}

// AtMost reports whether a count of tuples on the page may include marks.
func (m *moment) AtMost() bool {
	return slices.ContainsFunc(m.Tasks, func(t view.Task) bool { return m.tally(t.Consumed, t.Emitted, t.Marks).AtMost }) ||
		slices.ContainsFunc(m.Topology.Operators, func(o view.Operator) bool { return o.ConsumedTuples != nil && !o.AllMarks })
}
