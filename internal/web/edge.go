package web

import (
	"fmt"
	"math"
	"slices"

	"github.com/askback/askback/internal/web/layout"
)

// Sizes of what an edge has besides its line.
const (
	arrowLength = 9
	letterWidth = 5.8 // of a label, about
	labelHeight = 13
)

// draw gives the edge its line and its arrowhead. A way ends level, whichever way the graph is turned by at.
func (e *graphEdge) draw(way []layout.Point, at func(layout.Point) layout.Point) {
	way = slices.Clone(way)
	end := &way[len(way)-1]
	tip, half := at(*end), 3.5+e.Width/2
	end.X -= arrowLength
	left, right := at(layout.Point{X: end.X, Y: end.Y - half}), at(layout.Point{X: end.X, Y: end.Y + half})
	e.Path = curve(way, at)
	e.Arrow = fmt.Sprintf("M%.1f %.1fL%.1f %.1f %.1f %.1fz", tip.X, tip.Y, left.X, left.Y, right.X, right.Y)
}

// label puts the edge's grouping on one of its bends, where it covers that of no earlier edge if there is such a place.
func (e *graphEdge) label(way []layout.Point, at func(layout.Point) layout.Point, earlier []graphEdge) {
	covers := func(other graphEdge) bool {
		width := letterWidth * float64(len(e.Grouping)+len(other.Grouping)) / 2
		return math.Abs(e.Label.X-other.Label.X) < width && math.Abs(e.Label.Y-other.Label.Y) < labelHeight
	}
	for _, t := range []float64{0.5, 0.35, 0.65, 0.22, 0.78} {
		for i := len(way) - 1; i > 0; i -= 2 {
			if e.Label = at(onBend(way[i-1], way[i], t)); !slices.ContainsFunc(earlier, covers) {
				return
			}
		}
	}
}

// onBend returns a point, for t from 0 to 1, of the bend that curve draws between two points.
func onBend(from, to layout.Point, t float64) layout.Point {
	return layout.Point{X: from.X + (to.X-arrowLength-from.X)*(1.5*t*(1-t)+t*t*t), Y: from.Y + (to.Y-from.Y)*t*t*(3-2*t)}
}
