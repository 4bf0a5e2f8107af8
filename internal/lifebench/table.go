package lifebench

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/askback/askback/bench/peers"
)

// A Row is the median and the range of a figure's rounds. With a target, more is better if the goal
// is above the must.
type Row struct {
	Title   string  `json:"title"`
	Median  float64 `json:"median"`
	Low     float64 `json:"low"`
	High    float64 `json:"high"`
	Must    float64 `json:"must,omitempty"`
	Goal    float64 `json:"goal,omitempty"`
	Reached string  `json:"reached,omitempty"` // goal, must or neither
}

// figures returns one figure of each round so far.
func (r *Results) figures(system string, keys int, of func(Measurement) float64) (all []float64) {
	for _, m := range r.Measurements {
		if m.System == system && m.Keys == keys {
			all = append(all, of(m))
		}
	}
	return all
}

// ratios divides figures of the same round.
func ratios(of, by []float64) (all []float64) {
	for round := range min(len(of), len(by)) {
		all = append(all, of[round]/by[round])
	}
	return all
}

func (r *Results) rows() (all []Row) {
	add := func(values []float64, must, goal float64, title string, args ...any) {
		if len(values) > 0 {
			all = append(all, rowOf(fmt.Sprintf(title, args...), values, must, goal))
		}
	}
	fewest := slices.Min(r.Options.Keys)
	for _, kind := range []struct {
		name string
		of   func(Measurement) Change
	}{
		{"upgrade", func(m Measurement) Change { return m.Upgrade }},
		{"2 → 3 tasks", func(m Measurement) Change { return m.Rescale }},
	} {
		gap := func(m Measurement) float64 { return kind.of(m).Gap }
		quiet := func(m Measurement) float64 { return kind.of(m).QuietGap }
		took := func(m Measurement) float64 { return kind.of(m).Took }
		for _, keys := range r.Options.Keys {
			title, gaps, theirs := kind.name+", "+keysText(keys), r.figures(ours, keys, gap), r.figures(peers.Flink, keys, gap)
			if keys == fewest {
				add(gaps, 1000, 100, "%s: gap in ms", title)
			} else {
				add(gaps, 0, 0, "%s: gap in ms", title)
				add(ratios(gaps, r.figures(ours, fewest, gap)), 2, 1.2, "%s: gap ÷ that at %s", title, keysText(fewest))
			}
			add(r.figures(ours, keys, quiet), 0, 0, "%s: gap without it, in ms", title)
			add(r.figures(ours, keys, took), 0, 0, "%s: whole time in ms", title)
			add(theirs, 0, 0, "%s: Flink's gap in ms", title)
			add(ratios(theirs, gaps), 3, 20, "%s: Flink's gap ÷ ours", title)
		}
	}
	for _, keys := range r.Options.Keys {
		add(r.figures(ours, keys, func(m Measurement) float64 { return m.LookupP50 }), 0, 0, "lookup, %s: p50 in ms", keysText(keys))
		add(r.figures(ours, keys, func(m Measurement) float64 { return m.LookupP99 }), 10, 2, "lookup, %s: p99 in ms", keysText(keys))
	}
	return all
}

func keysText(keys int) string {
	if keys%1e6 == 0 {
		return fmt.Sprintf("%d M keys", keys/1e6)
	}
	return fmt.Sprintf("%d keys", keys)
}

// rowOf takes a goal of 0 for no target.
func rowOf(title string, values []float64, must, goal float64) Row {
	values = slices.Sorted(slices.Values(values))
	n := len(values)
	row := Row{Title: title, Median: (values[n/2] + values[(n-1)/2]) / 2, Low: values[0], High: values[n-1], Must: must, Goal: goal}
	switch better := goal - must; {
	case goal == 0:
	case (row.Median-goal)*better >= 0:
		row.Reached = "goal"
	case (row.Median-must)*better >= 0:
		row.Reached = "must"
	default:
		row.Reached = "neither"
	}
	return row
}

// WriteTable writes the rows, if there are any.
func (r *Results) WriteTable(w io.Writer) error {
	if len(r.Rows) == 0 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "measure\tmedian\trange\tmust\tgoal\treached")
	for _, row := range r.Rows {
		target := "\t\t"
		if row.Reached != "" {
			target = fmt.Sprintf("%g\t%g\t%s", row.Must, row.Goal, row.Reached)
		}
		fmt.Fprintf(t, "%s\t%.2f\t%.2f to %.2f\t%s\n", row.Title, row.Median, row.Low, row.High, target)
	}
	return t.Flush()
}
