package scores

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/askback/askback/internal/report"
)

// Format is the version of the JSON form. It goes up when a field changes its meaning.
const Format = 1

// Results are all runs that were made for the table.
type Results struct {
	Format  int            `json:"format"`
	Machine report.Machine `json:"machine"`
	Quick   bool           `json:"quick,omitempty"` // short runs: they show that it works, and not how fast
	Runs    []*Run         `json:"runs"`
	// Scores is the table. Decode works it out anew.
	Scores []*Score `json:"scores"`

	skipped map[string]string // measurements that are not made now, and why
}

// A Run is one measurement of one round.
type Run struct {
	Measurement string    `json:"measurement"`
	Round       int       `json:"round"` // 1 is the first
	Made        time.Time `json:"made"`
	Commit      string    `json:"commit,omitempty"`      // of askback
	Others      float64   `json:"other_cores,omitempty"` // how many cores other programs had meanwhile
	*report.Run
}

// A Score is a row as measured.
type Score struct {
	Group   string  `json:"group"`
	What    string  `json:"measure"`
	Unit    string  `json:"unit,omitempty"`
	Must    float64 `json:"must"`
	Goal    float64 `json:"goal"`
	Most    bool    `json:"at_most,omitempty"` // the value must be at most Must, not at least
	Rounds  int     `json:"rounds"`            // in which it was measured
	Value   float64 `json:"value"`             // their median
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Reached bool    `json:"reached"`
	Why     string  `json:"not_measured,omitempty"`
}

// Decode reads what Encode has written.
func Decode(r io.Reader) (*Results, error) {
	all := new(Results)
	if err := json.NewDecoder(r).Decode(all); err != nil {
		return nil, fmt.Errorf("not results of askback bench scores: %w", err)
	}
	if all.Format != Format {
		return nil, fmt.Errorf("the format of the results is %d, and this program reads %d: measure anew", all.Format, Format)
	}
	for i, r := range all.Runs {
		if r == nil || r.Run == nil {
			return nil, fmt.Errorf("run %d of the results is without figures: measure anew", i+1)
		}
	}
	return all, nil
}

// Encode writes the results and the table as JSON.
func (r *Results) Encode(w io.Writer) error {
	r.Scores = r.Table(Rows)
	e := json.NewEncoder(w)
	e.SetIndent("", " ")
	return e.Encode(r)
}

// Fits reports, as an error, why runs of this machine cannot be added.
func (r *Results) Fits(m report.Machine, quick bool) error {
	switch {
	case r.Quick != quick:
		return fmt.Errorf("the results so far have quick %t, and the new ones %t", r.Quick, quick)
	case r.Machine.CPU != m.CPU || r.Machine.Cores != m.Cores:
		return fmt.Errorf("the results so far are of another machine: %d cores, %s", r.Machine.Cores, r.Machine.CPU)
	}
	return nil
}

// Skip has a measurement left out, for a reason that the table names.
func (r *Results) Skip(measurement, why string) {
	if r.skipped == nil {
		r.skipped = map[string]string{}
	}
	r.skipped[measurement] = why
}

// NextRound returns the number of a new round.
func (r *Results) NextRound() int {
	last := 0
	for _, run := range r.Runs {
		last = max(last, run.Round)
	}
	return last + 1
}

// Missing returns the measurements of the next round for those of the rows that have fewer rounds than wanted, in their order.
// Rows that need a skipped measurement are left out.
func (r *Results) Missing(rows []*Row, wanted int) (all []*Measurement) {
	needed := map[string]bool{}
	for _, row := range rows {
		if _, skipped := r.why(row); !skipped && len(r.values(row)) < wanted {
			for _, name := range row.Needs {
				needed[name] = true
			}
		}
	}
	for _, m := range Measurements {
		if needed[m.Name] && m.Of != "" {
			needed[m.Of] = true
		}
	}
	for _, m := range Measurements {
		if needed[m.Name] {
			all = append(all, m)
		}
	}
	return all
}

// values returns what a row came to in each round that has all it needs.
func (r *Results) values(row *Row) (values []float64) {
	rounds := map[int][]*report.Run{}
	for _, run := range r.Runs {
		if i := slices.Index(row.Needs, run.Measurement); i >= 0 && run.Error == "" {
			if rounds[run.Round] == nil {
				rounds[run.Round] = make([]*report.Run, len(row.Needs))
			}
			rounds[run.Round][i] = run.Run
		}
	}
	for _, runs := range rounds {
		if slices.Contains(runs, nil) {
			continue
		}
		if v := row.of(runs); !math.IsNaN(v) && !math.IsInf(v, 0) {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// why returns the reason why a row has no value, and whether it is left out for it.
func (r *Results) why(row *Row) (reason string, skipped bool) {
	for _, name := range row.Needs {
		if why, ok := r.skipped[name]; ok {
			return name + ": " + why, true
		}
	}
	for _, run := range slices.Backward(r.Runs) {
		if run.Error != "" && slices.Contains(row.Needs, run.Measurement) {
			return run.Measurement + ": " + run.Error, false
		}
	}
	return "not yet", false
}

// Table works out rows.
func (r *Results) Table(rows []*Row) (scores []*Score) {
	for _, row := range rows {
		s := &Score{Group: row.Group, What: row.What, Unit: row.Unit, Must: row.Must, Goal: row.Goal, Most: row.Most}
		if all := r.values(row); len(all) > 0 {
			s.Rounds, s.Value, s.Low, s.High = len(all), median(all), all[0], all[len(all)-1]
			s.Reached = row.reaches(s.Value, row.Must)
		} else {
			s.Why, _ = r.why(row)
		}
		scores = append(scores, s)
	}
	return scores
}

// Measured returns the rows that have a value, and those of the others that are chosen.
func (r *Results) Measured(chosen []*Row) (rows []*Row) {
	for _, row := range Rows {
		if slices.Contains(chosen, row) || len(r.values(row)) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

func (r *Row) reaches(value, aim float64) bool {
	if r.Most {
		return value <= aim
	}
	return value >= aim
}

// median returns the middle of sorted values, or the mean of the two in the middle.
func median(sorted []float64) float64 {
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}
