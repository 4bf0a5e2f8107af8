package scores

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/askback/askback/internal/report"
)

// A Row is one value of the table.
type Row struct {
	Group string // a name of Groups
	What  string // the value, in words
	Unit  string // of the value; "": it is a ratio
	Must  float64
	Goal  float64
	Most  bool     // the value must be at most Must, not at least
	Needs []string // the names of the measurements that it is worked out from

	of func(runs []*report.Run) float64 // of Needs, in their order; NaN: they do not say
}

// Groups lists the groups of rows.
var Groups = []string{"word-count", "relay", "keyed", "strategies", "tasks", "latency", "recovery", "workers", "secured", "light", "windows", "nexmark", "jet"}

// Rows is the table, from the issues that set the aims.
var Rows = slices.Concat(
	[]*Row{
		ratio("word-count", "fused ÷ a plain loop on one core", 0.8, 1.2, "wordcount-fused backtrack", "wordcount sequential"),
		ratio("word-count", "combined ÷ a plain loop on one core", 1.2, 1.6, "wordcount-combined backtrack", "wordcount sequential"),
		ratio("word-count", "fused ÷ by hand on all cores, in memory", 0.6, 0.85, "wordcount-fused backtrack", "wordcount by-hand"),
		ratio("word-count", "÷ Flink, unchained", 4, 8, "wordcount backtrack", "wordcount flink unchained", "wordcount flink unchained"+copying),
		ratio("word-count", "fused ÷ Flink, chained", 3, 6, "wordcount-fused backtrack", "wordcount flink chained", "wordcount flink chained"+copying),
		ratio("word-count", "typed ÷ Flink, chained", 5, 8, "wordcount-typed backtrack", "wordcount flink chained", "wordcount flink chained"+copying),
		ratio("word-count", "÷ Storm, acked", 15, 30, "wordcount backtrack", "wordcount storm acked"),
	},
	strategies("word-count", "wordcount"),
	[]*Row{
		{
			Group: "word-count", What: "resident memory, without the text", Unit: "MiB", Must: 256, Goal: 128, Most: true,
			Needs: []string{"wordcount backtrack"}, of: memory,
		},
		ratio("relay", "÷ Flink, unchained", 1.2, 2, "relay backtrack", "relay flink unchained", "relay flink unchained"+copying),
		ratio("relay", "fused ÷ Flink, chained", 1, 3, "relay-fused backtrack", "relay flink chained", "relay flink chained"+copying),
		ratio("relay", "typed ÷ Flink, unchained", 1.2, 2, "relay-typed backtrack", "relay flink unchained", "relay flink unchained"+copying),
		ratio("relay", "÷ Storm, acked", 15, 30, "relay backtrack", "relay storm acked"),
	},
	strategies("relay", "relay"),
	[]*Row{
		ratio("keyed", "÷ Flink, at its best", 3, 5, "keyed backtrack", "keyed flink unchained", "keyed flink unchained"+copying, "keyed flink chained", "keyed flink chained"+copying),
		ratio("keyed", "typed ÷ Flink, at its best", 3, 5, "keyed-typed backtrack", "keyed flink unchained", "keyed flink unchained"+copying, "keyed flink chained", "keyed flink chained"+copying),
		ratio("keyed", "÷ Storm, acked", 15, 30, "keyed backtrack", "keyed storm acked"),
	},
	strategies("keyed", "keyed"), strategies("strategies", "fanout"), strategies("strategies", "hops"),
	[]*Row{
		ratio("tasks", "64 splits and 64 counts ÷ 2 and 2", 0.7, 0.95, "64 tasks", "wordcount backtrack"),
		ratio("tasks", "250 and 250 ÷ 2 and 2", 0.35, 0.9, "250 tasks", "wordcount backtrack"),
		most("tasks", "250 and 250, 3 kills: replayed ÷ missed", "", 1, 1, "250 tasks, 3 kills", replayed),
		most("tasks", "250 and 250, 3 kills: caught up, slowest", "ms", 1000, 200, "250 tasks, 3 kills", caught("", 1)),
		most("tasks", "250 and 250, 3 kills: resident memory", "MiB", 1024, 512, "250 tasks, 3 kills", memory),
		most("latency", "two hops at a tenth of full load, p99", "ms", 1.2, 0.3, "relay at a tenth", p99),
		most("latency", "two hops at half of full load, p99", "ms", 3, 1, "relay at half", p99),
		most("recovery", "killed task caught up, light state, median", "ms", 3, 1, "kills", caught("split.", 0.5)),
		most("recovery", "killed task caught up, light state, p99", "ms", 15, 5, "kills", caught("split.", 0.99)),
		most("recovery", "killed task caught up, 160 k keys, p99", "ms", 25, 10, "kills", caught("count.", 0.99)),
		ratio("workers", "two workers ÷ one", 0.8, 0.95, "2 workers", "1 worker"),
		ratio("workers", "64 splits and 64 counts ÷ 2 and 2, in two workers", 0.7, 0.95, "2 workers, 64 tasks", "2 workers"),
		ratio("windows", "tumbling ÷ the same count without window", 0.7, 0.9, "visits-tumbling backtrack", "visits backtrack"),
		ratio("windows", "hopping of 100 slices ÷ tumbling", 0.4, 0.8, "visits-hopping backtrack", "visits-tumbling backtrack"),
		{
			Group: "windows", What: "watermarks' share of the bytes of messages", Unit: "%", Must: 2, Goal: 0.5, Most: true,
			Needs: []string{"visits-timed backtrack", "visits backtrack"}, of: addedBytes,
		},
		most("windows", "event time to result at a tenth of full load, p99", "ms", 20, 5, "tumbling at a tenth", p99),
		most("windows", "killed task with 1 M sessions caught up, median", "ms", 500, 100, "sessions, kills", caught("count.", 0.5)),
	},
	securedRows,
	nexmarkRows(),
	jetRows(),
)

// ratio is the throughput of a measurement divided by that of another one, or of the fastest of several.
func ratio(group, what string, must, goal float64, needs ...string) *Row {
	return &Row{Group: group, What: what, Must: must, Goal: goal, Needs: needs, of: func(runs []*report.Run) float64 {
		best := 0.0
		for _, r := range runs[1:] {
			best = max(best, r.Throughput)
		}
		return runs[0].Throughput / best
	}}
}

func most(group, what, unit string, must, goal float64, need string, of func([]*report.Run) float64) *Row {
	return &Row{Group: group, What: what, Unit: unit, Must: must, Goal: goal, Most: true, Needs: []string{need}, of: of}
}

func strategies(group, workload string) []*Row {
	name := ""
	if group != workload && group == "strategies" {
		name = workload + ": "
	}
	return []*Row{
		ratio(group, name+"backtrack ÷ none", 0.95, 1, workload+" backtrack", workload+" none"),
		ratio(group, name+"backtrack ÷ barrier", 0.95, 1, workload+" backtrack", workload+" barrier"),
	}
}

func nexmarkRows() (rows []*Row) {
	all := &Row{Group: "nexmark", What: "÷ Flink, geometric mean of these", Must: 5, Goal: 10, of: func(runs []*report.Run) float64 {
		sum := 0.0
		for i := 0; i < len(runs); i += 2 {
			sum += math.Log(runs[i].Throughput / runs[i+1].Throughput)
		}
		return math.Exp(2 * sum / float64(len(runs)))
	}}
	for _, q := range queries {
		r := ratio("nexmark", q+" ÷ Flink", 3, 5, "nexmark-"+q+" backtrack", "nexmark-"+q+" flink chained")
		rows, all.Needs = append(rows, r), append(all.Needs, r.Needs...)
	}
	return append(rows, all)
}

func memory(runs []*report.Run) float64 { return float64(runs[0].Memory-runs[0].Input) / (1 << 20) }

// addedBytes returns the percentage of the first run's bytes on channels, for each result, that the second run does without.
func addedBytes(runs []*report.Run) float64 {
	each := func(r *report.Run) float64 {
		if r.Messages == nil {
			return math.NaN()
		}
		return float64(r.Messages.Data.Bytes+r.Messages.Control.Bytes) / float64(r.Results)
	}
	return 100 * (1 - each(runs[1])/each(runs[0]))
}

func p99(runs []*report.Run) float64 {
	if runs[0].Latency == nil {
		return math.NaN()
	}
	return runs[0].Latency.P99
}

// replayed is rounded to a thousandth: one tuple too many of a million is none.
func replayed(runs []*report.Run) float64 {
	var missed, again uint64
	for _, c := range runs[0].Recoveries {
		missed, again = missed+c.Missed, again+c.Replayed
	}
	return math.Round(1000*float64(again)/float64(missed)) / 1000
}

// caught returns a quantile of how long the killed tasks of an operator took until they had caught up.
func caught(operator string, quantile float64) func([]*report.Run) float64 {
	return func(runs []*report.Run) float64 {
		var took []float64
		for _, c := range runs[0].Recoveries {
			if strings.HasPrefix(c.Task, operator) {
				took = append(took, c.Took)
			}
		}
		if len(took) == 0 {
			return math.NaN()
		}
		slices.Sort(took)
		return took[int(math.Ceil(quantile*float64(len(took))))-1]
	}
}

// Choose returns the rows of some groups, all if none is named.
func Choose(groups []string) (rows []*Row, err error) {
	for _, g := range groups {
		if !slices.Contains(Groups, g) {
			return nil, fmt.Errorf("there are no rows %q: there are %s", g, strings.Join(Groups, ", "))
		}
	}
	for _, r := range Rows {
		if len(groups) == 0 || slices.Contains(groups, r.Group) {
			rows = append(rows, r)
		}
	}
	return rows, nil
}
