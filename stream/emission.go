package stream

import (
	"slices"

	"github.com/askback/askback/internal/stored/meaning"
)

// checkEmission rejects Running before a step that is no fold, and warns of a fold whose results a sink waits for in vain.
func (c *compiler) checkEmission(n *node) {
	switch s := n.state; {
	case s.Kind != meaning.Count && s.Kind != meaning.Reduce && s.Kind != meaning.Aggregate:
		if slices.ContainsFunc(n.ports, func(p port) bool { return p.running }) {
			c.reject(n.name, "Running is for Count, Reduce and Aggregate of a stream by key, without windows: leave it out")
		}
	case !s.Running && !s.Changes && !s.Expires:
		before := n.ancestors()
		if i := slices.IndexFunc(before, (*node).endless); i >= 0 && c.t.feedsSink(n.outputs[0]) {
			c.warn(n, "it emits its results when its input ends, and source %q never ends: call Running, Every or ExpireAfter after KeyBy", before[i].name)
		}
	}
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
