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
	if from != nil && c.t.awaits(n.outputs[0], from) {
		c.refuse(n, "it emits its results when its input ends, and source %q never ends: %s", from.name, remedy)
	}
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

// A synthetic source generates its values.
type synthetic interface{ generates() }

// awaits reports whether a sink or a bolt waits for an output that stems from a source. ForEach does not if that source
// is synthetic: such a job is a load or a test, and may run just for its state.
func (t *Topology) awaits(o *output, source *node) bool {
	_, generated := source.from.(synthetic)
	return slices.ContainsFunc(t.all(), func(last *node) bool {
		waits := last.standsIn || last.kind == sink && !(last.plain && generated)
		return waits && slices.ContainsFunc(append(last.ancestors(), last), o.leadsTo)
	})
}
