package lifebench

import (
	"fmt"
	"io"
	"slices"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/benchrig"
)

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

func (r *Results) rows() (all []benchrig.Row) {
	add := func(values []float64, must, goal float64, title string, args ...any) {
		if len(values) > 0 {
			all = append(all, benchrig.RowOf(fmt.Sprintf(title, args...), values, must, goal))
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
			title, gaps, theirs := kind.name+", "+benchrig.KeysText(keys), r.figures(ours, keys, gap), r.figures(peers.Flink, keys, gap)
			if keys == fewest {
				add(gaps, 1000, 100, "%s: gap in ms", title)
			} else {
				add(gaps, 0, 0, "%s: gap in ms", title)
				add(ratios(gaps, r.figures(ours, fewest, gap)), 2, 1.2, "%s: gap ÷ that at %s", title, benchrig.KeysText(fewest))
			}
			add(r.figures(ours, keys, quiet), 0, 0, "%s: gap without it, in ms", title)
			add(r.figures(ours, keys, took), 0, 0, "%s: whole time in ms", title)
			add(theirs, 0, 0, "%s: Flink's gap in ms", title)
			add(ratios(theirs, gaps), 3, 20, "%s: Flink's gap ÷ ours", title)
		}
	}
	for _, keys := range r.Options.Keys {
		add(r.figures(ours, keys, func(m Measurement) float64 { return m.LookupP50 }), 0, 0, "lookup, %s: p50 in ms", benchrig.KeysText(keys))
		add(r.figures(ours, keys, func(m Measurement) float64 { return m.LookupP99 }), 10, 2, "lookup, %s: p99 in ms", benchrig.KeysText(keys))
	}
	return all
}

// WriteTable writes the rows, if there are any.
func (r *Results) WriteTable(w io.Writer) error { return benchrig.WriteRows(w, r.Rows) }
