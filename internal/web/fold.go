package web

import (
	"net/url"

	"github.com/askback/askback/internal/cluster/view"
)

// A folding is the internal operators that a page leaves out, by name.
type folding map[string]bool

// foldable returns the internal operators. One that has failed, or has a problem, is never left out.
func (m *moment) foldable() folding {
	f := folding{}
	for i := range m.Topology.Operators {
		o := &m.Topology.Operators[i]
		if (o.Internal || o.Kind == system) && worst(m.tasks[o.Name]) != bad {
			f[o.Name] = true
		}
	}
	return f
}

// system is the kind of an operator that the strategy adds.
const system = "system"

// origins returns the operators that are shown, and whose tuples reach an edge through folded ones. Tuples of the
// strategy's operators have no origin in the program.
func (f folding) origins(t *view.Topology, e *view.Edge) (all []string) {
	seen := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		o := t.Operator(name)
		if o == nil || seen[name] {
			return
		}
		seen[name] = true
		if !f[name] {
			all = append(all, name)
			return
		}
		for i := range t.Edges {
			if t.Edges[i].To == name && o.Kind != system {
				visit(t.Edges[i].From)
			}
		}
	}
	to := t.Operator(e.To)
	if f[e.From] && to != nil && to.FedBy != "" {
		visit(to.FedBy)
	} else {
		visit(e.From)
	}
	return all
}

// A graphView is how the viewer wants the graph. It is part of the page's address, so it needs no script.
type graphView struct {
	Tab      string
	AllSteps bool // none is folded
	FullSize bool // it scrolls, and is not fitted to the window
}

func graphViewOf(query url.Values) graphView {
	return graphView{
		Tab:      query.Get("tab"),
		AllSteps: query.Get("steps") == "all",
		FullSize: query.Get("size") == "full",
	}
}

// OtherSteps returns the address of the page with its internal operators folded if they are shown, and the reverse.
func (v graphView) OtherSteps() string {
	v.AllSteps = !v.AllSteps
	return v.address()
}

// OtherSize returns the address of the page with the other size of its graph.
func (v graphView) OtherSize() string {
	v.FullSize = !v.FullSize
	return v.address()
}

func (v graphView) address() string {
	query := url.Values{}
	if v.Tab != "" {
		query.Set("tab", v.Tab)
	}
	if v.AllSteps {
		query.Set("steps", "all")
	}
	if v.FullSize {
		query.Set("size", "full")
	}
	return "?" + query.Encode()
}
