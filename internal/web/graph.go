package web

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/web/layout"
	"github.com/askback/askback/msgid"
)

// A tone is how a task stands, at a glance.
type tone int

// The tones, from the worst to the best.
const (
	bad  tone = iota // it has failed, or a problem keeps it from its work
	back             // it is being restored
	held             // it waits until a target takes tuples
	lost             // its worker has sent no heartbeat
	work
	done
)

// tones has the style and the words of each.
var tones = [...]struct{ style, text string }{
	bad: {"bad", "has a problem"}, back: {"back", "is being restored"}, held: {"held", "waits for a target"},
	lost: {"lost", "unknown"}, work: {"work", "works"}, done: {"done", "complete"},
}

// String returns the name of its style.
func (t tone) String() string { return tones[t].style }

func toneOf(t *view.Task) tone {
	switch state := t.State; {
	case state == "failed" || t.Problem != nil && !t.Problem.Kind.Warns():
		return bad
	case state == "starting", state == "restoring", state == "restarting":
		return back
	case state == "finishing", state == "complete":
		return done
	case state == "unknown":
		return lost
	case t.BlockedChannel != "":
		return held
	}
	return work
}

// worst returns the first of the tones that a task has.
func worst(tasks []*view.Task) tone {
	its := done
	for _, t := range tasks {
		its = min(its, toneOf(t))
	}
	return its
}

// A graph is the drawing of a topology.
type graph struct {
	Width, Height float64
	Tall          bool // from top to bottom, for narrow windows
	Nodes         []graphNode
	Edges         []graphEdge
}

// A graphNode is an operator.
type graphNode struct {
	layout.Point
	layout.Box
	Name, Short, To string // To is its page
	Tone            tone
	Tasks           int
	Rate            string
	Time            string // how far its event time is behind
	Pips            []pip
	Uses            []use
	Label           string // for those who do not see it
}

// UsesY returns where the bar of uses begins.
func (n *graphNode) UsesY() float64 { return n.Height - useHeight }

// A pip is one task, or all tasks of one tone where there are many.
type pip struct {
	X, Y, Width float64
	Tone        tone
	Title       string
}

// A graphEdge is all streams from one operator to another.
type graphEdge struct {
	ID, Path, Arrow, Title string
	Grouping               string
	Label                  layout.Point // the middle of Grouping
	Width                  float64
	Tone                   tone
}

// Sizes in the drawing.
const (
	nodeWidth  = 164
	headHeight = 50
	pipSize    = 8
	pipStep    = 10.5
	pipsInRow  = 13
	maxPips    = 5 * pipsInRow
	useHeight  = 12 // of the bar of uses, with the space above it
	margin     = 8
	shortName  = 18
	shortLabel = 12
)

// mostTall bounds the operators of a graph that is drawn from top to bottom, too.
const mostTall = 40

// drawn returns the graph of a topology as it stands: from left to right, and from top to bottom.
func drawn(m *moment) (graphs []graph) {
	wide := graph{}
	index, boxes := map[string]int{}, []layout.Box{}
	for i := range m.Topology.Operators {
		n := nodeOf(m, &m.Topology.Operators[i])
		index[n.Name] = i
		wide.Nodes, boxes = append(wide.Nodes, n), append(boxes, n.Box)
	}
	var ways []layout.Edge
	rates := m.edgeRates()
	for i := range m.Topology.Edges {
		e := &m.Topology.Edges[i]
		its := edgeOf(m, e, rates[i])
		if at := slices.IndexFunc(wide.Edges, func(e graphEdge) bool { return e.ID == its.ID }); at >= 0 {
			wide.Edges[at].Title += "; " + its.Title
			if wide.Edges[at].Grouping != its.Grouping {
				wide.Edges[at].Grouping = "several"
			}
			continue
		}
		wide.Edges, ways = append(wide.Edges, its), append(ways, layout.Edge{From: index[e.From], To: index[e.To]})
	}
	graphs = append(graphs, wide.placed(boxes, ways))
	if len(boxes) <= mostTall {
		wide.Tall = true
		graphs = append(graphs, wide.placed(boxes, ways))
	}
	return graphs
}

// placed returns the graph with a place for each node and a path for each edge.
func (g *graph) placed(boxes []layout.Box, ways []layout.Edge) graph {
	at := func(p layout.Point) layout.Point { return layout.Point{X: p.X + margin, Y: p.Y + margin} }
	if g.Tall { // laid on its side
		boxes = slices.Clone(boxes)
		for i, b := range boxes {
			boxes[i] = layout.Box{Width: b.Height, Height: b.Width}
		}
		at = func(p layout.Point) layout.Point { return layout.Point{X: p.Y + margin, Y: p.X + margin} }
	}
	l := layout.Of(boxes, ways)
	corner := at(layout.Point{X: l.Width, Y: l.Height})
	its := graph{Width: corner.X + margin, Height: corner.Y + margin, Tall: g.Tall, Nodes: slices.Clone(g.Nodes), Edges: slices.Clone(g.Edges)}
	for i := range its.Nodes {
		its.Nodes[i].Point = at(l.Boxes[i])
	}
	for i := range its.Edges {
		its.Edges[i].draw(l.Edges[i], at)
		its.Edges[i].label(l.Edges[i], at, its.Edges[:i])
	}
	return its
}

func edgeOf(m *moment, e *view.Edge, r edgeRate) graphEdge {
	its := graphEdge{ID: e.From + ">" + e.To, Title: fmt.Sprintf("%s → %s, %s", e.From, e.To, e.Way()), Width: 1.5, Tone: done}
	its.Grouping = short(strings.TrimSuffix(e.Way(), " or shuffle"), shortLabel) // the title has all of it
	if e.EndsOrder {
		its.Grouping = "order ends"
	}
	if e.Stream != "" {
		its.Title += ", stream " + e.Stream
	}
	if r.known {
		its.Width += 0.8 * math.Log10(1+r.rate)
		its.Title += ", " + rateText(r.rate)
		if r.rate > 0 {
			its.Tone = work
		}
	}
	if m.blocks(e) {
		its.Tone, its.Title = held, its.Title+": "+e.To+" takes fewer tuples than "+e.From+" could send"
	}
	return its
}

func nodeOf(m *moment, o *view.Operator) graphNode {
	tasks := m.tasks[o.Name]
	n := graphNode{Name: o.Name, Short: short(o.Name, shortName), To: pathOf(m.Topology.Name, o.Name), Tone: worst(tasks), Tasks: o.Tasks}
	n.Pips = pipsOf(tasks)
	n.Width, n.Height = nodeWidth, headHeight+pipStep+8
	if len(n.Pips) > 0 {
		n.Height += n.Pips[len(n.Pips)-1].Y
	}
	doing := ""
	if n.Uses, doing = usesOf(o.Activity, pipStep*pipsInRow-(pipStep-pipSize)); len(n.Uses) > 0 {
		n.Height += useHeight
	}
	words := []string{o.Name, numeral.Plural(o.Tasks, "task"), tones[n.Tone].text}
	if r := m.rateOf(o.Name); r.known {
		n.Rate = rateText(r.work(o.Kind == spout))
		words = append(words, n.Rate)
	}
	for i := range m.time.Operators {
		if its := &m.time.Operators[i]; its.Operator == o.Name && its.BehindSeconds >= 1 { // less may be the gap between two heartbeats
			n.Time = seconds(its.BehindSeconds) + " behind"
			words = append(words, "event time "+n.Time)
		}
	}
	if doing != "" {
		words = append(words, doing)
	}
	n.Label = strings.Join(words, ", ")
	return n
}

// pipsOf returns a square for each task; of more than maxPips tasks, a bar for each tone.
func pipsOf(tasks []*view.Task) (pips []pip) {
	if len(tasks) <= maxPips {
		for i, t := range tasks {
			pips = append(pips, pip{pipStep * float64(i%pipsInRow), pipStep * float64(i/pipsInRow), pipSize, toneOf(t), t.Task.String() + ": " + t.State})
		}
		return pips
	}
	x, whole := 0.0, pipStep*pipsInRow-(pipStep-pipSize)
	var counts [len(tones)]int
	for _, t := range tasks {
		counts[toneOf(t)]++
	}
	for of, n := range counts {
		if n > 0 {
			width := whole * float64(n) / float64(len(tasks))
			pips = append(pips, pip{x, 0, width, tone(of), numeral.Plural(n, "task") + ": " + tones[of].text})
			x += width
		}
	}
	return pips
}

// An edgeRate is how many tuples a second an edge carries, if that is known.
type edgeRate struct {
	known bool
	rate  float64
}

// edgeRates returns the rate of each edge. Only operators count: what one emits is the sum over its outputs, and what it consumes that
// over its inputs. So the last unknown edge of an operator is what the others leave.
func (m *moment) edgeRates() []edgeRate {
	edges, rates := m.Topology.Edges, make([]edgeRate, len(m.Topology.Edges))
	last := func(total float64, at func(*view.Edge) bool) (found bool) {
		unknown, n := 0, 0
		for i := range edges {
			switch {
			case !at(&edges[i]):
			case rates[i].known:
				total -= rates[i].rate
			default:
				unknown, n = i, n+1
			}
		}
		if n == 1 {
			rates[unknown] = edgeRate{true, max(0, total)}
		}
		return n == 1
	}
	for found := true; found; {
		found = false
		for i := range m.Topology.Operators {
			name := m.Topology.Operators[i].Name
			if r := m.rateOf(name); r.known {
				found = last(r.consumed, func(e *view.Edge) bool { return e.To == name }) || found
				found = last(r.emitted, func(e *view.Edge) bool { return e.From == name }) || found
			}
		}
	}
	return rates
}

// blocks reports whether a task at the beginning of an edge waits for one at its end.
func (m *moment) blocks(e *view.Edge) bool {
	return slices.ContainsFunc(m.tasks[e.From], func(t *view.Task) bool {
		c, err := msgid.ParseChannel(t.BlockedChannel)
		return err == nil && c.Target.Operator == e.To
	})
}

// short cuts a text that has more than a number of characters.
func short(text string, most int) string {
	if r := []rune(text); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return text
}

// curve returns the path of an edge: straight within layers, bent between them.
func curve(way []layout.Point, at func(layout.Point) layout.Point) string {
	var b strings.Builder
	for i, p := range way {
		to := at(p)
		switch {
		case i == 0:
			fmt.Fprintf(&b, "M%.1f %.1f", to.X, to.Y)
		case i%2 == 0:
			fmt.Fprintf(&b, "L%.1f %.1f", to.X, to.Y)
		default:
			middle := (way[i-1].X + p.X) / 2
			leave, arrive := at(layout.Point{X: middle, Y: way[i-1].Y}), at(layout.Point{X: middle, Y: p.Y})
			fmt.Fprintf(&b, "C%.1f %.1f %.1f %.1f %.1f %.1f", leave.X, leave.Y, arrive.X, arrive.Y, to.X, to.Y)
		}
	}
	return b.String()
}
