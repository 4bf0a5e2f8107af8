package bench

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/askback/askback/internal/base/numeral"
)

// The chart and the edges of its plot, in pixels.
const (
	width, height            = 880, 480
	left, right, top, bottom = 70, 610, 76, 420
)

// An axis is logarithmic.
type axis struct {
	low, high float64 // exponents of ten
	from, to  float64 // their pixels
}

func (a *axis) include(v float64) {
	const margin = 0.1
	a.low, a.high = min(a.low, math.Log10(v)-margin), max(a.high, math.Log10(v)+margin)
}

func (a *axis) at(v float64) float64 {
	return a.from + (math.Log10(v)-a.low)/(a.high-a.low)*(a.to-a.from)
}

func (a *axis) decades() (all []float64) {
	for e := math.Ceil(a.low); e <= a.high; e++ {
		all = append(all, math.Pow(10, e))
	}
	return all
}

// A curve is the measurements of a series that have kills.
type curve struct {
	series
	points []stateRun
}

func (c curve) end() float64 { return c.points[len(c.points)-1].recovery().Value }

// curves returns them in the order of their ends, from the top down.
func (r *State) curves() (all []curve) {
	for _, s := range allSeries {
		points := slices.DeleteFunc(slices.Clone(r.Measurements), func(m stateRun) bool { return m.Series != s.name || len(m.Recoveries) == 0 })
		if len(points) > 0 {
			all = append(all, curve{s, points})
		}
	}
	slices.SortStableFunc(all, func(a, b curve) int { return cmp.Compare(b.end(), a.end()) })
	return all
}

type chart struct {
	svg
	x, y axis
}

// writeChart draws recovery time over state size, as SVG.
func (r *State) writeChart(w io.Writer) error {
	c, curves := &chart{x: axis{7, 8, left, right}, y: axis{1, 3, bottom, top}}, r.curves()
	for _, curve := range curves {
		for _, m := range curve.points {
			c.x.include(m.bytes())
			c.y.include(m.recovery().Low)
			c.y.include(m.recovery().High)
		}
	}
	c.begin(width, height, left, "Time from a kill until the job has caught up")
	c.text(left, 52, "start", fmt.Sprintf("Median and range, at %s updates a second. %s, %s.",
		numeral.Grouped(r.Settings.Rate), numeral.Plural(r.Machine.Cores, "core"), cmp.Or(r.Machine.CPU, r.Machine.Arch)))
	c.grid()
	for i, curve := range curves {
		c.draw(curve, float64(top+10+24*i))
	}
	return c.end(w)
}

func (c *chart) grid() {
	for _, size := range c.x.decades() {
		c.add(`<path d="M%.1f %dV%d" stroke="#e2e2e2"/>`, c.x.at(size), top, bottom)
		c.text(c.x.at(size), bottom+20, "middle", numeral.DecimalBytes(int64(size)))
	}
	for _, ms := range c.y.decades() {
		c.add(`<path d="M%d %.1fH%d" stroke="#e2e2e2"/>`, left, c.y.at(ms), right)
		c.text(left-8, c.y.at(ms)+4, "end", timeText(ms))
	}
	c.add(`<path d="M%d %dV%dH%d" stroke="#888" fill="none"/>`, left, top, bottom, right)
	c.text((left+right)/2, bottom+44, "middle", fmt.Sprintf("Keys and values of the killed task, %d bytes an entry", entrySize))
}

// draw draws a curve, and its entry in the legend at a height.
func (c *chart) draw(curve curve, legend float64) {
	path := fmt.Sprintf("M%d %.1fh29M", right+16, legend)
	for _, m := range curve.points {
		x, k := c.x.at(m.bytes()), m.recovery()
		path += fmt.Sprintf(" %.1f,%.1f", x, c.y.at(k.Value))
		c.add(`<path d="M%.1f %.1fh6m-3 0V%.1fm-3 0h6" stroke="%s" opacity="0.6"/>`, x-3, c.y.at(k.Low), c.y.at(k.High), curve.colour)
		c.add(`<circle cx="%.1f" cy="%.1f" r="3.5" fill="%s"><title>%s, %s: %s</title></circle>`,
			x, c.y.at(k.Value), curve.colour, curve.label, numeral.DecimalBytes(int64(m.bytes())), timeText(k.Value))
	}
	c.add(`<path d="%s" fill="none" stroke="%s" stroke-width="2" stroke-dasharray="%s"/>`, path, curve.colour, cmp.Or(curve.dashes, "none"))
	c.text(right+53, legend+4, "start", curve.label)
}

func timeText(ms float64) string {
	if ms < 999.5 {
		return fmt.Sprintf("%.3g ms", ms)
	}
	return fmt.Sprintf("%.3g s", ms/1000)
}
