package bench

import (
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

//go:embed scores.html
var scoresHTML string

var scoresTemplate = template.Must(template.New("page").Parse(scoresHTML))

// A scoresPage is what the table and the page show: the rows that are chosen or have a value.
type scoresPage struct {
	Scores []score
	Notes  []string
	Foot   string
}

// disturbance is how many cores other programs may have during a measurement.
const disturbance = 0.1

func (r *Scores) page() (p scoresPage) {
	p.Scores = slices.DeleteFunc(r.scores(), func(s score) bool { return s.Rounds == 0 && !chosen(r.only, s.Group) })
	if r.Quick {
		p.Notes = append(p.Notes, "QUICK: short runs, and few. They show that the measurements work, not how fast anything is.")
	}
	if loud := slices.DeleteFunc(slices.Clone(r.Runs), func(run *scoredRun) bool { return run.Others <= disturbance }); len(loud) > 0 {
		worst := slices.MaxFunc(loud, func(a, b *scoredRun) int { return cmp.Compare(a.Others, b.Others) })
		p.Notes = append(p.Notes, fmt.Sprintf("NOT QUIET: other programs worked during %d of %d measurements, most during %s (%.1f cores). Measure again without them.",
			len(loud), len(r.Runs), worst.Measurement, worst.Others))
	}
	var commits []string
	for _, run := range r.Runs {
		commits = append(commits, run.Commit)
	}
	p.Foot = report.Origin(r.Machine, commits...) + " Each value is the median of its rounds; only measurements of one round are compared."
	return p
}

// writeHTML writes one file, which needs no network.
func (r *Scores) writeHTML(w io.Writer) error { return scoresTemplate.Execute(w, r.page()) }

func (r *Scores) print(to *rig.Page) {
	p := r.page()
	printScores(to, p.Scores)
	for _, line := range append(p.Notes, p.Foot) {
		to.Line("%s", line)
	}
}
