package scores

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strings"
	"text/tabwriter"
)

//go:embed page.html
var page string

var pageTemplate = template.Must(template.New("page").Parse(page))

// WriteTable prints rows for a terminal, and after them the ones that fall short once more.
func (r *Results) WriteTable(w io.Writer, rows []*Row) error {
	scores := r.Table(rows)
	if r.Quick {
		fmt.Fprintln(w, quick)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	group := ""
	for _, s := range scores {
		if s.Group != group {
			group = s.Group
			fmt.Fprintf(t, "\n%s\tmeasured\tlow to high\tmust\tgoal\trounds\n", group)
		}
		fmt.Fprintf(t, "  %s\t%s\n", s.What, strings.Join(s.Cells(), "\t"))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n%s\n", r.summary(scores))
	for _, s := range scores {
		if s.Rounds > 0 && !s.Reached {
			fmt.Fprintf(w, "  FALLS SHORT  %s: %s\n", s.Group, s)
		}
	}
	if note := r.disturbed(); note != "" {
		fmt.Fprintln(w, note)
	}
	_, err := fmt.Fprintln(w, r.footer())
	return err
}

// disturbance is how many cores other programs may have while something is measured: a tenth of one changes little.
const disturbance = 0.1

// disturbed returns a warning if the machine was not quiet.
func (r *Results) disturbed() string {
	n, worst := 0, &Run{}
	for _, run := range r.Runs {
		if run.Others > disturbance {
			n++
		}
		if run.Others > worst.Others {
			worst = run
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("NOT QUIET: other programs worked during %d of %d measurements, most during %s (%.1f cores). Measure again without them.",
		n, len(r.Runs), worst.Measurement, worst.Others)
}

const quick = "QUICK: short runs, and few. They show that the measurements work, not how fast anything is."

// WriteHTML draws rows as a page. Everything is in the one file; it needs no network.
func (r *Results) WriteHTML(w io.Writer, rows []*Row) error {
	scores := r.Table(rows)
	var notes []string
	if r.Quick {
		notes = append(notes, quick)
	}
	if note := r.disturbed(); note != "" {
		notes = append(notes, note)
	}
	return pageTemplate.Execute(w, struct {
		Scores        []*Score
		Notes         []string
		Summary, Foot string
	}{scores, notes, r.summary(scores), r.footer()})
}

// String returns the value with what it must be.
func (s *Score) String() string {
	return fmt.Sprintf("%s is %s, must be %s", s.What, s.amount(s.Value), s.aim(s.Must))
}

// Cells are the columns of the table after the first: value, spread, aims, number of rounds, verdict.
func (s *Score) Cells() []string {
	must, goal := s.aim(s.Must), s.aim(s.Goal)
	if s.Rounds == 0 {
		return []string{"–", "", must, goal, "0", "not measured: " + s.Why}
	}
	return []string{s.amount(s.Value), digits(s.Low) + " to " + digits(s.High), must, goal, fmt.Sprint(s.Rounds), s.Verdict()}
}

// Verdict returns whether the aims are reached.
func (s *Score) Verdict() string {
	switch {
	case s.Rounds == 0:
		return "not measured"
	case !s.Reached:
		return "FALLS SHORT"
	case s.Most && s.Value > s.Goal, !s.Most && s.Value < s.Goal:
		return "reached"
	}
	return "reached, the goal too"
}

func (s *Score) aim(v float64) string {
	sign := "≥"
	if s.Most {
		sign = "≤"
	}
	return strings.TrimSpace(fmt.Sprintf("%s %g %s", sign, v, s.Unit))
}

func (s *Score) amount(v float64) string {
	if s.Unit == "" {
		return digits(v)
	}
	return digits(v) + " " + s.Unit
}

// digits writes three digits, or four for a ratio about 1.
func digits(v float64) string {
	switch {
	case v < 2:
		return fmt.Sprintf("%.3f", v)
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}

func (r *Results) summary(scores []*Score) string {
	reached, short, open := 0, 0, 0
	for _, s := range scores {
		switch {
		case s.Rounds == 0:
			open++
		case s.Reached:
			reached++
		default:
			short++
		}
	}
	return fmt.Sprintf("%d of %d reached, %d short, %d not measured", reached, len(scores), short, open)
}

// footer names the machine, and the commits that were measured.
func (r *Results) footer() string {
	text := fmt.Sprintf("%s/%s, %d cores", r.Machine.OS, r.Machine.Arch, r.Machine.Cores)
	if r.Machine.CPU != "" {
		text += " (" + r.Machine.CPU + ")"
	}
	text += ", " + r.Machine.Go
	known := map[string]bool{"": true}
	for _, run := range r.Runs {
		if !known[run.Commit] {
			known[run.Commit] = true
			text += ", commit " + run.Commit
		}
	}
	return text + ". Each value is the median of its rounds; only measurements of one round are compared."
}
