package inflight

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// Without x, the tuples that wait for it would share a link with those that it has emitted.
func TestStepRemovedBetweenFlights(t *testing.T) {
	link := func(from, to string) savepoint.Link {
		return savepoint.Link{From: from, To: to, Ports: []int{0}, Of: 1}
	}
	was := &savepoint.Manifest{
		Steps:   []savepoint.Step{{Name: "a", Tasks: 1}, {Name: "b", Tasks: 1}, {Name: "x", Tasks: 1}},
		Flights: []savepoint.Flight{{Link: link("a", "x"), Tuples: 1}, {Link: link("x", "b"), Tuples: 1}},
	}
	start := func(steps ...string) error {
		g := &Graph{tasks: map[string]int{steps[0]: 1}}
		for i, to := range steps[1:] {
			g.tasks[to] = 1
			g.links = append(g.links, &Link{Link: link(steps[i], to), Sender: &topology.Operator{Parallel: 1}, Call: new(operator.Call)})
		}
		_, changes := g.Routes(was, savepoint.Choices{})
		return changes.Err()
	}
	if err := start("a", "b"); err == nil || !strings.Contains(err.Error(), "would lose their order") {
		t.Errorf("without the step: %v", err)
	}
	if err := start("a", "x", "b"); err != nil {
		t.Errorf("with the step: %v", err)
	}
}
