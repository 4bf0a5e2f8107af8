package bench

import (
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

var transportText = map[askback.Transport]string{askback.Memory: "in memory", askback.NATS: "over NATS"}

// print adds the table, its legend, the chart and the findings to a page.
func (s *Strategies) print(p *rig.Page) {
	if len(s.Rows) == 0 {
		p.Line("nothing was measured")
		return
	}
	p.WriteByte('\n')
	paragraph(p, "Word count on "+report.Origin(s.Machine, s.Commit))
	rows := [][]string{{"strategy", "words/s", "load", "pause", "longest", "on time", "lost", "twice"}}
	for _, row := range s.Rows {
		rows = append(rows, row.cells())
	}
	p.Table(rows)
	paragraph(p, s.legend())
	s.printChart(p)
	for _, finding := range s.findings() {
		paragraph(p, finding)
	}
}

func (r *strategyRow) cells() []string {
	cells := []string{r.Strategy + " " + transportText[r.Transport], report.Count(r.Throughput)}
	k := r.Killed
	if k == nil {
		return append(cells, "not measured")
	}
	return append(cells, report.Count(k.Load), pauseText(k.median()), pauseText(k.longest()), shareText(k.OnTime),
		report.Count(float64(k.Outcome.Lost)), report.Count(float64(k.Outcome.Duplicated)))
}

func (s *Strategies) legend() string {
	return fmt.Sprintf("Words/s is at full speed. The other columns are of %g s at a steady load (words/s, at most "+
		"half of full speed) with %d kills of a counting task. Pause is the median time for which a task then "+
		"counted nothing new. A result is on time if it arrives within %s; no result waits for a commit. "+
		"Checkpoints are 1 s apart; closer ones would shorten barrier's pause. The timeout of acker is %s, not 30 s.",
		s.Settings.Duration, s.Settings.Kills, timeText(s.Settings.Deadline), timeText(s.Settings.AckerTimeout))
}

func pauseText(k report.Kill) string {
	if k.Pause == nil {
		return "not resumed"
	}
	return timeText(pauseOf(k))
}

func shareText(share float64) string { return fmt.Sprintf("%.1f%%", percentOf(share)) }

// percentOf rounds down to a tenth of a percent, so that 100 means all.
func percentOf(share float64) float64 { return math.Floor(1000*share) / 10 }

// paragraph adds a text to a page, wrapped for a terminal of 80 columns.
func paragraph(p *rig.Page, text string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		if utf8.RuneCountInString(line+word) >= 80 {
			fmt.Fprintln(p, line)
			line = ""
		}
		line = strings.TrimSpace(line + " " + word)
	}
	fmt.Fprintf(p, "%s\n\n", line)
}
