package bench

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// Both charts, the terminal's and the picture, have a bar for each point of a run's series around a kill.
const (
	barSeconds = 0.05
	barsBefore = 8
	barsAfter  = 20
	tallestBar = 2.0 // as a multiple of the load; a job that catches up can exceed it
)

// bars returns the output around the kill with the median pause. Each bar is from 0 to 1 of the chart's height.
func (k *killedRun) bars() []float64 {
	bars := make([]float64, barsBefore+barsAfter)
	kill := k.median().At
	for _, point := range k.Series {
		i := barsBefore + int(math.Floor((point.At-kill)/barSeconds))
		if i >= 0 && i < len(bars) {
			bars[i] = min(1, point.Rate/k.Load/tallestBar)
		}
	}
	return bars
}

// printChart adds a line of bars for each strategy to a page, with the transports side by side.
func (s *Strategies) printChart(p *rig.Page) {
	if !slices.ContainsFunc(s.Rows, func(r *strategyRow) bool { return r.Killed != nil }) {
		return
	}
	paragraph(p, "Output around the median kill (|), 50 ms a bar; ▄ is the load, and · is nothing:")
	rows := [][]string{{""}}
	for _, transport := range comparedTransports {
		rows[0] = append(rows[0], transportText[transport])
	}
	for _, strategy := range comparedStrategies {
		row := []string{strategy}
		for _, transport := range comparedTransports {
			row = append(row, sparkline(s.killed(strategy, transport)))
		}
		rows = append(rows, row)
	}
	p.Table(rows)
}

func sparkline(k *killedRun) string {
	if k == nil {
		return "not measured"
	}
	levels := []rune("·▁▂▃▄▅▆▇█")
	var line strings.Builder
	for i, bar := range k.bars() {
		if i == barsBefore {
			line.WriteByte('|')
		}
		level := int(math.Round(bar * float64(len(levels)-1)))
		if bar > 0 {
			level = max(1, level)
		}
		line.WriteRune(levels[level])
	}
	return line.String()
}

// The picture has a panel for each strategy and transport. Sizes are in pixels.
const (
	barWidth                = 12
	panelWidth, panelHeight = barWidth * (barsBefore + barsAfter), 60
	panelsLeft, panelsTop   = 160, 124
	columnStep, rowStep     = panelWidth + 24, panelHeight + 32
	pictureMargin           = 20
)

// strategyLooks has the colours of the HTML report.
var strategyLooks = map[string]struct{ colour, about string }{
	"ack":       {"#b5651d", "waits for each tuple"},
	"acker":     {"#7b4ab5", "Storm's way"},
	"barrier":   {"#0a8a70", "Flink's way"},
	"backtrack": {"#1463c9", "asks back"},
}

// writeChart draws the output around a kill, as SVG.
func (s *Strategies) writeChart(w io.Writer) error {
	var c svg
	axisY := float64(panelsTop + (len(comparedStrategies)-1)*rowStep + panelHeight + 18)
	c.begin(width, int(axisY)+16, pictureMargin, "Output of a word count when a task is killed")
	c.text(pictureMargin, 52, "start", fmt.Sprintf("The median of %d kills, on %s. The dashed line is the load, at "+
		"most half of a strategy's throughput. Bars are cut off at twice the load.",
		s.Settings.Kills, numeral.Plural(s.Machine.Cores, "core")))
	const heading = `<text x="%.0f" y="%.0f" font-size="15" font-weight="bold" fill="%s">%s</text>`
	for i, strategy := range comparedStrategies {
		y := float64(panelsTop + i*rowStep)
		c.add(heading, float64(pictureMargin), y+26, strategyLooks[strategy].colour, strategy)
		c.text(pictureMargin, y+44, "start", strategyLooks[strategy].about)
	}
	for column, transport := range comparedTransports {
		x := float64(panelsLeft + column*columnStep)
		c.add(heading, x, panelsTop-34.0, "#333", "Tuples "+transportText[transport])
		for i, strategy := range comparedStrategies {
			y := float64(panelsTop + i*rowStep)
			drawPanel(&c, x, y, strategyLooks[strategy].colour, s.killed(strategy, transport))
		}
		for i, label := range []string{"kill", "0.25 s", "0.5 s", "0.75 s", "1 s"} {
			c.text(x+barWidth*(barsBefore+0.25*float64(i)/barSeconds), axisY, "middle", label)
		}
	}
	return c.end(w)
}

// drawPanel draws one run, whose top left corner is at x and y.
func drawPanel(c *svg, x, y float64, colour string, k *killedRun) {
	c.add(`<rect x="%.0f" y="%.0f" width="%d" height="%d" fill="#f3f4f6"/>`, x, y, panelWidth, panelHeight)
	if k == nil {
		c.text(x, y-6, "start", "not measured")
		return
	}
	caption := fmt.Sprintf("%s words/s, pause: %s", report.Count(k.Load), pauseText(k.median()))
	if k.Outcome.Lost > 0 {
		caption += ", loses counts"
	}
	c.text(x, y-6, "start", caption)
	floor := y + panelHeight
	var outline strings.Builder
	for _, bar := range k.bars() {
		fmt.Fprintf(&outline, "V%.1fh%d", floor-bar*panelHeight, barWidth)
	}
	c.add(`<path d="M%.0f %.0f%sV%.0fz" fill="%s" opacity="0.8"/>`, x, floor, outline.String(), floor, colour)
	c.add(`<path d="M%.0f %.0fh%d" stroke="#333" stroke-dasharray="4 4"/>`, x, floor-panelHeight/tallestBar, panelWidth)
	c.add(`<path d="M%.0f %.0fv%d" stroke="#c0392b" stroke-width="2"/>`, x+barsBefore*barWidth, y, panelHeight+4)
}
