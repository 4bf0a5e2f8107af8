package inflight

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// Without x, the tuples that wait for it share a link with those that it has emitted.
func TestStepRemovedBetweenFlights(t *testing.T) {
	link := func(from, to string) savepoint.Link {
		return savepoint.Link{From: from, To: to, Ports: []int{0}, Of: 1}
	}
	for name, c := range map[string]struct {
		passive []string
		tasks   int
		steps   []string
		refused bool
	}{
		"it is kept":             {nil, 2, []string{"a", "x", "b"}, false},
		"it has chosen the task": {nil, 2, []string{"a", "b"}, true},
		"one task sends all":     {nil, 1, []string{"a", "b"}, false},
		"it is passive":          {[]string{"x"}, 2, []string{"a", "b"}, false},
		"the sender is rescaled": {[]string{"x"}, 3, []string{"a", "b"}, true},
	} {
		was := &savepoint.Manifest{
			Steps: []savepoint.Step{{Name: "a", Tasks: 2}, {Name: "b", Tasks: 2}, {Name: "x", Tasks: 2}},
			Flights: []savepoint.Flight{
				{Link: link("a", "x"), Tuples: 1, Branch: []string{"x", "b"}, Passive: c.passive},
				{Link: link("x", "b"), Tuples: 1, Branch: []string{"b"}},
			},
		}
		g := &Graph{tasks: map[string]int{"a": c.tasks}}
		for i, to := range c.steps[1:] {
			g.tasks[to] = c.tasks
			g.links = append(g.links, &Link{Link: link(c.steps[i], to), Sender: &topology.Operator{Parallel: c.tasks}, Call: new(operator.Call)})
		}
		_, changes := g.Routes(was, savepoint.Choices{})
		if err := changes.Err(); (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "would lose their order") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
