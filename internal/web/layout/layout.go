// Package layout draws directed graphs without cycles from left to right: it gives each box a place, and each edge a way between
// the boxes that has few crossings. The same graph always has the same drawing.
//
//	l := layout.Of([]layout.Box{{160, 60}, {160, 80}}, []layout.Edge{{0, 1}})
//
// It works in four steps, as Sugiyama, Tagawa and Toda described in 1981: boxes get layers, boxes of a layer an order, then places;
// edges that skip layers pass through points that take part in all of it.
package layout

import (
	"cmp"
	"math"
	"slices"
)

// A Box is what is to be placed.
type Box struct{ Width, Height float64 }

// An Edge leads from one box to another, both by index.
type Edge struct{ From, To int }

// A Point is a place; y grows downward.
type Point struct{ X, Y float64 }

// A Layout is a drawing.
type Layout struct {
	Width, Height float64
	Boxes         []Point   // the upper left corner of each
	Edges         [][]Point // from the right side of a box to the left side of another; between lie pairs of points, the ends of straight parts
}

// Distances in the unit of the boxes.
const (
	layerGap = 80 // between layers, where edges bend and have their labels
	boxGap   = 26 // between boxes of a layer
	edgeGap  = 18 // between an edge that passes a layer and its neighbour
	portGap  = 12 // between the ends of edges at one side of a box
)

// A node is a box, or a point at which an edge passes a layer.
type node struct {
	Box
	layer    int
	passing  bool
	y        float64 // of its middle
	from, to []int   // neighbours in the layers before and after
}

type graph struct {
	nodes  []node
	layers [][]int // nodes from top to bottom
	ways   [][]int // the nodes of each edge
}

// Of returns the drawing of a graph. An edge that closes a cycle is an error of the caller: it is drawn straight.
func Of(boxes []Box, edges []Edge) *Layout {
	g := &graph{}
	for i, layer := range layersOf(len(boxes), edges) {
		g.add(node{Box: boxes[i], layer: layer})
	}
	for _, e := range edges {
		g.connect(e)
	}
	g.order()
	g.place()
	return g.draw(len(boxes))
}

// layersOf returns the layer of each box: one more than that of the last box before it. A box without inputs stands just before the
// first box that it leads to.
func layersOf(n int, edges []Edge) []int {
	layers := make([]int, n)
	for range n { // the longest path has less than n edges
		moved := false
		for _, e := range edges {
			if layers[e.To] <= layers[e.From] && layers[e.From]+1 < n {
				layers[e.To], moved = layers[e.From]+1, true
			}
		}
		if !moved {
			break
		}
	}
	for i := range layers {
		first, source := n, true
		for _, e := range edges {
			if e.From == i {
				first = min(first, layers[e.To])
			}
			source = source && e.To != i
		}
		if source && first < n {
			layers[i] = max(layers[i], first-1)
		}
	}
	return layers
}

func (g *graph) add(n node) int {
	g.nodes = append(g.nodes, n)
	for len(g.layers) <= n.layer {
		g.layers = append(g.layers, nil)
	}
	g.layers[n.layer] = append(g.layers[n.layer], len(g.nodes)-1)
	return len(g.nodes) - 1
}

// connect adds an edge, with a point in each layer that it passes.
func (g *graph) connect(e Edge) {
	way := []int{e.From}
	for layer := g.nodes[e.From].layer + 1; layer < g.nodes[e.To].layer; layer++ {
		way = append(way, g.add(node{layer: layer, passing: true}))
	}
	way = append(way, e.To)
	g.ways = append(g.ways, way)
	for i := 1; i < len(way); i++ {
		a, b := way[i-1], way[i]
		if g.nodes[a].layer < g.nodes[b].layer { // false only in a cycle
			g.nodes[a].to = append(g.nodes[a].to, b)
			g.nodes[b].from = append(g.nodes[b].from, a)
		}
	}
}

// sweeps is how often the layers are ordered, forward and backward in turn.
const sweeps = 16

// order sorts the layers so that few edges cross: each node moves to the mean position of its neighbours in the layer before, or
// after. The best order of all sweeps is taken.
func (g *graph) order() {
	best, least := clone(g.layers), g.crossings()
	for sweep := 0; sweep < sweeps && least > 0; sweep++ {
		for i := range g.layers {
			layer, neighbours := i, func(n *node) []int { return n.from }
			if sweep%2 == 1 {
				layer, neighbours = len(g.layers)-1-i, func(n *node) []int { return n.to }
			}
			at, means := g.positions(), map[int]float64{}
			for _, n := range g.layers[layer] {
				means[n] = mean(neighbours(&g.nodes[n]), float64(at[n]), func(n int) float64 { return float64(at[n]) })
			}
			slices.SortStableFunc(g.layers[layer], func(a, b int) int { return cmp.Compare(means[a], means[b]) })
		}
		if n := g.crossings(); n < least {
			best, least = clone(g.layers), n
		}
	}
	g.layers = best
}

func clone(layers [][]int) [][]int {
	all := make([][]int, len(layers))
	for i, l := range layers {
		all[i] = slices.Clone(l)
	}
	return all
}

// positions returns the place of each node in its layer.
func (g *graph) positions() []int {
	at := make([]int, len(g.nodes))
	for _, layer := range g.layers {
		for i, n := range layer {
			at[n] = i
		}
	}
	return at
}

// crossings counts the pairs of edges that cross.
func (g *graph) crossings() (n int) {
	at := g.positions()
	for _, layer := range g.layers {
		var ends []int // of the edges that begin in nodes further up
		for _, a := range layer {
			before := len(ends)
			for _, b := range g.nodes[a].to {
				for _, end := range ends[:before] {
					if end > at[b] {
						n++
					}
				}
				ends = append(ends, at[b])
			}
		}
	}
	return n
}

// mean returns the mean of the values of some nodes, or otherwise, if there are none.
func mean(nodes []int, otherwise float64, value func(int) float64) float64 {
	if len(nodes) == 0 {
		return otherwise
	}
	sum := 0.0
	for _, n := range nodes {
		sum += value(n)
	}
	return sum / float64(len(nodes))
}

// place gives each node its height: near the mean height of its neighbours, in the order of its layer, and without overlaps.
func (g *graph) place() {
	for round := range 12 {
		for i := range g.layers {
			layer := i
			if round%2 == 1 {
				layer = len(g.layers) - 1 - i
			}
			g.placeLayer(g.layers[layer], round)
		}
	}
}

func (g *graph) placeLayer(layer []int, round int) {
	want, room := make([]float64, len(layer)), make([]float64, len(layer))
	for i, n := range layer {
		its := &g.nodes[n]
		neighbours := its.from
		if round%2 == 1 {
			neighbours = its.to
		}
		want[i] = mean(neighbours, its.y, func(n int) float64 { return g.nodes[n].y })
		if i > 0 {
			room[i] = room[i-1] + g.distance(layer[i-1], n)
		}
	}
	for i, y := range spread(want, room) {
		g.nodes[layer[i]].y = y
	}
}

// distance returns how far the middles of two neighbours in a layer are apart at least.
func (g *graph) distance(a, b int) float64 {
	gap := float64(boxGap)
	if g.nodes[a].passing || g.nodes[b].passing {
		gap = edgeGap
	}
	return (g.nodes[a].Height+g.nodes[b].Height)/2 + gap
}

// spread returns the places closest to the wanted ones, by the sum of squares, of which each is as far behind the last one as the
// difference of their rooms. Without the rooms these are increasing places, and pools of equal ones are found from left to right.
func spread(want, room []float64) []float64 {
	type pool struct {
		sum float64
		n   int
	}
	mean := func(p pool) float64 { return p.sum / float64(p.n) }
	var pools []pool
	for i := range want {
		pools = append(pools, pool{want[i] - room[i], 1})
		for k := len(pools) - 1; k > 0 && mean(pools[k-1]) > mean(pools[k]); k-- {
			pools[k-1].sum += pools[k].sum
			pools[k-1].n += pools[k].n
			pools = pools[:k]
		}
	}
	places := make([]float64, 0, len(want))
	for _, p := range pools {
		for range p.n {
			places = append(places, mean(p)+room[len(places)])
		}
	}
	return places
}

// draw returns the corners of the boxes and the ways of the edges.
func (g *graph) draw(boxes int) *Layout {
	l := &Layout{Boxes: make([]Point, boxes)}
	if boxes == 0 {
		return l
	}
	top, bottom := math.Inf(1), math.Inf(-1)
	for i := range g.nodes {
		n := &g.nodes[i]
		top, bottom = min(top, n.y-n.Height/2), max(bottom, n.y+n.Height/2)
	}
	l.Height = bottom - top
	left, width := make([]float64, len(g.layers)), make([]float64, len(g.layers))
	for i, layer := range g.layers {
		if left[i] = l.Width; i > 0 {
			left[i] += layerGap
		}
		for _, n := range layer {
			width[i] = max(width[i], g.nodes[n].Width)
		}
		l.Width = left[i] + width[i]
	}
	for i := range boxes {
		n := &g.nodes[i]
		l.Boxes[i] = Point{left[n.layer] + (width[n.layer]-n.Width)/2, n.y - n.Height/2 - top}
	}
	for _, way := range g.ways {
		var points []Point
		for i, at := range way {
			n := &g.nodes[at]
			start, end := left[n.layer]+(width[n.layer]-n.Width)/2, left[n.layer]+(width[n.layer]+n.Width)/2
			if n.passing {
				start, end = left[n.layer], left[n.layer]+width[n.layer]
			}
			if i > 0 {
				points = append(points, Point{start, n.y - top + g.port(at, n.from, way[i-1])})
			}
			if i < len(way)-1 {
				points = append(points, Point{end, n.y - top + g.port(at, n.to, way[i+1])})
			}
		}
		l.Edges = append(l.Edges, points)
	}
	return l
}

// port returns how far below the middle of a box its edge to a neighbour ends: edges lie as their other ends do.
func (g *graph) port(at int, neighbours []int, to int) float64 {
	before, after := 0, 0
	for _, n := range neighbours {
		switch c := cmp.Or(cmp.Compare(g.nodes[n].y, g.nodes[to].y), cmp.Compare(n, to)); {
		case c < 0:
			before++
		case c > 0:
			after++
		}
	}
	gap := min(portGap, g.nodes[at].Height*0.7/float64(max(1, before+after)))
	return gap * float64(before-after) / 2
}
