package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/askback/askback/internal/sim/seeds"
)

// A Report adds up the results of many scenarios.
type Report struct {
	Total    Tally     `json:"total"`
	Shapes   []Tally   `json:"shapes"`   // in the order of Shapes and Forms, those that were run
	Failures []*Result `json:"failures"` // violations: the first few, by seed
}

// A Tally counts the events of some runs.
type Tally struct {
	Name       string `json:"name"` // of the shape
	Form       string `json:"form"` // rows, fused, isolated or mixed
	Schedules  int    `json:"schedules"`
	Violations int    `json:"violations"`
	Refused    int    `json:"refused"` // rightly, after a destructive fault
	Dead       uint64 `json:"dead"`    // tuples given up, as their tasks count them at the end
	Dropped    uint64 `json:"dropped"`
	Counts
}

// Add adds a result.
func (r *Report) Add(x *Result) {
	name, form := x.Scenario.Shape, FormName(x.Scenario.Form)
	i, known := slices.BinarySearchFunc(r.Shapes, rank(name, form), func(t Tally, at int) int { return cmp.Compare(rank(t.Name, t.Form), at) })
	if !known {
		r.Shapes = slices.Insert(r.Shapes, i, Tally{Name: name, Form: form})
	}
	r.Shapes[i].add(x)
	r.Total.add(x)
	if x.Violation != "" {
		r.Failures = seeds.Keep(r.Failures, x, func(x *Result) uint64 { return x.Scenario.Seed })
	}
}

// rank orders shapes and forms.
func rank(shape, form string) int {
	i := slices.IndexFunc(Shapes, func(s Shape) bool { return s.Name == shape })
	return i*len(Forms) + slices.IndexFunc(Forms, func(f string) bool { return FormName(f) == form })
}

func (t *Tally) add(x *Result) {
	t.Schedules++
	if x.Violation != "" {
		t.Violations++
	}
	if x.Refused != "" {
		t.Refused++
	}
	t.Dead += x.Lost.Dead
	t.Dropped += x.Lost.Dropped
	seeds.Add(&t.Counts, &x.Counts)
}

// String returns the report as a table.
func (r *Report) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "shape\tform\tschedules\tcrashes\toutages\tzombies\tfenced\tcuts\tlosses\tconsumed\tasks\tmissed\treplayed\tgiven up\trefused\tviolations\t")
	total := r.Total
	total.Name = "all"
	for _, t := range append(slices.Clone(r.Shapes), total) {
		c := &t.Counters
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t\n", t.Name, t.Form, t.Schedules, t.Crashes, t.Outages, t.Zombies,
			t.Fenced, t.Cuts, t.Losses, c.Consumed, c.Asks, c.Missed, c.Replayed, t.Dead+t.Dropped, t.Refused, t.Violations)
	}
	w.Flush()
	if total.Bundles > 0 {
		fmt.Fprintf(&b, "bundles: %d of data arrived\n", total.Bundles)
	}
	if total.Files > 0 {
		fmt.Fprintf(&b, "files: %d stored, %d removed\n", total.Files, total.Removed)
	}
	if s := total.Standbys; s.Promoted > 0 {
		fmt.Fprintf(&b, "standbys: %d promoted (%d warm, %d lagging, %d while the task lived, %d twice); %d met a purged log, %d a lost one\n",
			s.Promoted, s.Warm, s.Lagging, s.Alive, s.Twice, s.Purged, s.Lost)
	}
	return b.String()
}

// Sweep runs n scenarios, which choose makes of the numbers from first on, on so many goroutines, and returns when all are
// done. It calls each for every result, one call at a time, and ends early when that returns false. The report does not depend on parallel.
func Sweep(first, n uint64, parallel int, choose func(seed uint64) Scenario, each func(*Result) (more bool)) (*Report, error) {
	var report Report
	err := seeds.Sweep(first, n, parallel, func(seed uint64) (*Result, error) { return Run(choose(seed)) }, func(r *Result) bool {
		report.Add(r)
		return each == nil || each(r)
	})
	return &report, err
}
