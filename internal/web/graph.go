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
	Name, Short, To string  // To is its page
	Outside         string  // what it reads or writes, shortened
	Shift           float64 // of all below its name, by the line of Outside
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
	nameHeight = 16 // of the line with what an operator reads or writes
	shortName  = 18
	shortNames = 22 // on that line
	shortLabel = 12
)

// mostTall bounds the operators of a graph that is drawn from top to bottom, too.
const mostTall = 40

// A drawing is a topology from left to right and, unless it is very large, from top to bottom. The browser shows one
// of the two, and shrinks it to the width of the window.
type drawing struct {
	Graphs []graph
	Turn   string // the style that says in which windows the tall graph is shown
	Large  bool   // a window may shrink it much
	folded folding
}

// drawn returns the drawing of a topology as it stands, without the folded operators.
func drawn(m *moment, folded folding) drawing {
	wide := graph{}
	index, boxes := map[string]int{}, []layout.Box{}
	for i := range m.Topology.Operators {
		o := &m.Topology.Operators[i]
		if folded[o.Name] {
			continue
		}
		n := nodeOf(m, o)
		index[n.Name] = len(boxes)
		wide.Nodes, boxes = append(wide.Nodes, n), append(boxes, n.Box)
	}
	var ways []layout.Edge
	rates := m.edgeRates()
	for i := range m.Topology.Edges {
		e := &m.Topology.Edges[i]
		if folded[e.To] {
			continue
		}
		for _, from := range folded.origins(&m.Topology, e) {
			its := edgeOf(m, e, rates[i])
			if from != e.From {
				its.Title = from + " → " + its.Title
			}
			way := layout.Edge{From: index[from], To: index[e.To]}
			at := slices.Index(ways, way)
			if at < 0 {
				wide.Edges, ways = append(wide.Edges, its), append(ways, way)
				continue
			}
			wide.Edges[at].Title += "; " + its.Title
			if wide.Edges[at].Grouping != its.Grouping {
				wide.Edges[at].Grouping = "several"
			}
		}
	}
	d := drawing{Graphs: []graph{wide.placed(boxes, ways)}, Turn: "never", folded: folded}
	narrowest := d.Graphs[0].Width
	if len(boxes) <= mostTall {
		wide.Tall = true
		d.Graphs = append(d.Graphs, wide.placed(boxes, ways))
		d.Turn = turnOf(d.Graphs[0].Width, d.Graphs[1].Width)
		narrowest = min(narrowest, d.Graphs[1].Width)
	}
	d.Large = narrowest > largeGraph
	return d
}

// largeGraph is the width from which a page offers its graph in full size.
const largeGraph = 700

// turnOf returns the widest class of windows in which a graph is turned from top to bottom: those that would shrink it
// below 70 %. The widths of the classes are in style.css.
func turnOf(wide, tall float64) string {
	needed := 0.7 * wide
	switch {
	case tall >= wide:
		return "never"
	case needed <= 650:
		return "small"
	case needed <= 950:
		return "medium"
	case needed <= 1170:
		return "large"
	}
	return "always"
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
	outside := strings.Join(o.Names, "; ")
	if outside != "" {
		n.Outside, n.Shift = short(outside, shortNames), nameHeight
		n.Height += nameHeight
	}
	doing := ""
	if n.Uses, doing = usesOf(o.Activity, pipStep*pipsInRow-(pipStep-pipSize)); len(n.Uses) > 0 {
		n.Height += useHeight
	}
	words := []string{o.Name, numeral.Plural(o.Tasks, "task"), tones[n.Tone].text}
	words = slices.Insert(words, 1, o.Names...)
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
