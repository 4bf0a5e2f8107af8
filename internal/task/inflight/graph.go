package inflight

import (
	"slices"
	"strings"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
)

// A Link is a savepoint.Link of a plan.
type Link struct {
	savepoint.Link
	Sender *topology.Operator
	Edge   *topology.Edge // nil: the steps are fused
	Call   *operator.Call // then this, unless they are bolts
	Typed  bool           // its reader is of package stream

	closed bool // it lies within an operator.Instance that is Closed
}

// A Graph holds the steps of a plan. The zero value is ready for Add.
type Graph struct {
	links     []*Link
	steps     map[*topology.Operator][]string
	rows      []*topology.Operator // the spouts and bolts
	tasks     map[string]int       // by step
	assigners []string             // the steps that assign event time
	mirroring []string             // the steps that tell a mirror its rows

	passing map[string]*operator.Step // the steps that change no value, by name
}

// Add adds an operator with its steps. Typed is nil for one of package topology.
func (g *Graph) Add(op *topology.Operator, outline []savepoint.Declared, typed *operator.Instance) {
	if g.steps == nil {
		g.steps, g.tasks = map[*topology.Operator][]string{}, map[string]int{}
		g.passing = map[string]*operator.Step{}
	}
	var steps []string
	for _, s := range outline {
		if steps = append(steps, s.Name); s.Settings.Kind == meaning.AssignTime {
			g.assigners = append(g.assigners, s.Name)
		}
		if Mirrors(s) {
			g.mirroring = append(g.mirroring, s.Name)
		}
	}
	g.steps[op] = steps
	if typed == nil {
		g.rows = append(g.rows, op)
	}
	for i, step := range steps {
		if g.tasks[step] = op.Parallel; typed == nil && i > 0 {
			g.links = append(g.links, &Link{Link: savepoint.Link{From: steps[i-1], To: step, Ports: []int{0}, Of: 1}, Sender: op})
		}
	}
	for _, e := range op.Inputs {
		l := &Link{Link: savepoint.Link{From: e.From.Name, Output: e.Stream.Name, To: steps[0], Ports: []int{e.Input}, Of: len(op.Inputs)}, Sender: e.From, Edge: e}
		if e.Step != "" {
			l.From, l.Output, _ = strings.Cut(e.Step, ":")
		}
		if typed != nil {
			l.Link, l.Typed = typed.LinkOf(e.From.Name, e.Stream.Name), true
		}
		l.Fields, l.Pinned = e.Stream.Fields.Names(), e.Grouping == topology.All || l.chosen()
		g.links = append(g.links, l)
	}
	if typed != nil {
		for _, s := range typed.Passing() {
			g.passing[s.Name] = s
		}
		for _, c := range typed.Fused() {
			g.links = append(g.links, &Link{Link: c.Link, Sender: op, Call: &c, Typed: true, closed: typed.Closed()})
		}
	}
	for _, l := range g.links { // the rows of a chain are those of its last bolt
		if sender := g.steps[l.Sender]; l.Edge != nil && sender != nil && slices.Contains(g.rows, l.Sender) {
			l.From = sender[len(sender)-1]
		}
	}
}

// Mirrors reports whether a step tells a mirror its rows.
func Mirrors(s savepoint.Declared) bool {
	return s.Settings.Kind == meaning.TableOutput && s.Settings.Cache
}

// chosen reports whether the sender's code picks the task of each tuple, so that nobody else can.
func (l *Link) chosen() bool {
	if l.Edge == nil {
		return false
	}
	by := l.Edge.Grouping
	return by == topology.Direct || by == topology.Multicast || by == topology.Keyed && !l.Typed
}

// forwards reports whether each sender has one task for all its tuples.
func (l *Link) forwards() bool {
	return l.Edge == nil || l.Edge.To.Parallel == 1 || l.Edge.Routing() == meaning.Forward
}

// dealt reports whether tuples go to the tasks in turn.
func (l *Link) dealt() bool {
	return l.Edge != nil && l.Edge.Grouping == topology.Shuffle && l.Edge.Routing() == ""
}

// passive reports whether a step belongs to savepoint.Flight.Passive.
func (g *Graph) passive(step string) bool {
	in := g.where(func(l *Link) bool { return l.To == step })
	return len(in) == 1 && (in[0].forwards() && in[0].Sender.Parallel == g.tasks[step] || in[0].dealt() && g.tasks[step] > 1)
}

// timed reports whether a step comes after one that assigns event time.
func (g *Graph) timed(step string) bool {
	return slices.ContainsFunc(g.assigners, func(a string) bool { return slices.Contains(g.after(a), step) })
}

// feedsTime reports whether event time will follow from the order of a link's tuples in flight. In
// a source it does not: see operator.Host.Landing.
func (g *Graph) feedsTime(l *Link) bool {
	return slices.ContainsFunc(g.after(l.To), func(s string) bool {
		return slices.Contains(g.assigners, s) && (l.Sender.Spout == nil || !slices.Contains(g.steps[l.Sender], s))
	})
}

// where returns the links for which a condition holds.
func (g *Graph) where(holds func(*Link) bool) []*Link {
	return slices.DeleteFunc(slices.Clone(g.links), func(l *Link) bool { return !holds(l) })
}

// after returns a step and all that its values reach.
func (g *Graph) after(step string) []string {
	all := []string{step}
	for i := 0; i < len(all); i++ {
		for _, l := range g.links {
			if l.From == all[i] && !slices.Contains(all, l.To) {
				all = append(all, l.To)
			}
		}
	}
	return all
}
