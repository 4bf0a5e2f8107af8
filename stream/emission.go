package stream

import (
	"slices"

	"github.com/askback/askback/internal/stored/meaning"
)

// checkEmission rejects Running before a step that is no fold, and refuses results that a sink waits for in vain.
func (c *compiler) checkEmission(n *node) {
	s, remedy := n.state, ""
	folds := s.Kind == meaning.Count || s.Kind == meaning.Reduce || s.Kind == meaning.Aggregate
	switch {
	case !folds && slices.ContainsFunc(n.ports, func(p port) bool { return p.running }):
		c.reject(n.name, "Running is for Count, Reduce and Aggregate of a stream by key, without windows: leave it out")
		return
	case folds && !s.Running && !s.Changes && !s.Expires:
		remedy = "call Running, Every or ExpireAfter after KeyBy"
	case s.Kind == meaning.AllTime && n.revisions == nil:
		remedy = "take windows of a size, or call Early and read Revisions"
	default:
		return
	}
	from := n.endlessSource()
	if from == nil || !c.t.feedsSink(n.outputs[0]) {
		return
	}
	const never = "it emits its results when its input ends, and source %q never ends: %s"
	if c.t.isTrial() {
		c.warn(n, never, from.name, remedy)
		return
	}
	c.refuse(n, never, from.name, remedy)
}

// A synthetic source generates its values, as Generate and Slice do.
type synthetic interface{ generates() }

// isTrial reports whether the job has no connector: it generates all of its values, and ends only in ForEach. Such a
// job may be run just for its state or its load.
func (t *Topology) isTrial() bool {
	return !slices.ContainsFunc(t.nodes, func(n *node) bool {
		_, generates := n.from.(synthetic)
		return n.kind == source && !generates || n.kind == sink && !n.plain
	})
}

// endlessSource returns a source before the step that is known never to end; nil if there is none.
func (n *node) endlessSource() *node {
	for _, before := range n.ancestors() {
		if before.endless() {
			return before
		}
	}
	return nil
}

// An endlessSource is a Source that may know that it never ends.
type endlessSource interface{ Endless() bool }

// endless reports whether a step is a source that is known never to end.
func (n *node) endless() bool {
	s, tells := n.from.(endlessSource)
	return tells && s.Endless()
}

// feedsSink reports whether a path leads from an output to a sink.
func (t *Topology) feedsSink(o *output) bool {
	return slices.ContainsFunc(t.nodes, func(last *node) bool {
		return last.kind == sink && slices.ContainsFunc(append(last.ancestors(), last), o.leadsTo)
	})
}
