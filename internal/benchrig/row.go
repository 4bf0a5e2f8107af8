package benchrig

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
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

// KeysText returns a text such as "10 M keys".
func KeysText(keys int) string {
	if keys%1e6 == 0 {
		return fmt.Sprintf("%d M keys", keys/1e6)
	}
	return fmt.Sprintf("%d keys", keys)
}

// RowOf takes a goal of 0 for no target.
func RowOf(title string, values []float64, must, goal float64) Row {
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

// WriteRows writes the rows, if there are any.
func WriteRows(w io.Writer, rows []Row) error {
	if len(rows) == 0 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "measure\tmedian\trange\tmust\tgoal\treached")
	for _, row := range rows {
		target := "\t\t"
		if row.Reached != "" {
			target = fmt.Sprintf("%g\t%g\t%s", row.Must, row.Goal, row.Reached)
		}
		fmt.Fprintf(t, "%s\t%.2f\t%.2f to %.2f\t%s\n", row.Title, row.Median, row.Low, row.High, target)
	}
	return t.Flush()
}
