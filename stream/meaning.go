package stream

import (
	"slices"
	"strings"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// position returns where the step stands in the program.
func (n *node) position() savepoint.Position {
	at := savepoint.Position{Order: slices.Index(n.t.nodes, n) + 1}
	for e := range n.edges {
		at.Reads = append(at.Reads, e.from.node.name)
	}
	return at
}

// describe adds to a step what gives its state a meaning, beyond the plan's version.
func (n *node) describe(s *operator.Step) {
	if n.state.Kind == "" || n.assigns {
		return
	}
	if n.aggregation != "" {
		s.Meaning.Aggregation = strings.Split(n.aggregation, ",")
	}
	for i, p := range n.ports {
		if len(p.edges) == 0 || n.rounds != nil && (n.state.Kind != meaning.TableEnrich || p.aside) { // their keys are in their values
			continue
		}
		from, keyed := p.edges[0].from, operator.KeyedPort{Port: i, Type: p.typ, Key: p.key}
		if n.state.Kind == meaning.Join || n.state.Kind == meaning.Enrich {
			s.Meaning.Inputs = append(s.Meaning.Inputs, savepoint.Input{From: from.node.name})
		}
		if n.combines {
			keyed.Key = n.combinedBy
		} else if from.node.combines {
			keyed.Type, keyed.Key = from.node.ports[0].typ, from.node.combinedBy
		}
		if keyed.Key != nil && keyed.Key.Type.Size() > 0 {
			s.Keyed = append(s.Keyed, keyed)
		}
	}
	for _, from := range upstream(n.ports, func(n *node) bool { return n.assigns || n.clockedWindows() }) {
		if from.assigns && !n.clocked {
			s.Clocks = append(s.Clocks, from.name)
		}
	}
}
