package bench

import (
	"math"
	"slices"
	"strings"

	"github.com/askback/askback/internal/report"
)

// scoreGroups lists the groups of rows.
var scoreGroups = []string{"word-count", "relay", "keyed", "strategies", "tasks", "latency", "recovery", "workers", "secured", "light", "windows", "nexmark", "jet"}

// scoreTargets is the table.
var scoreTargets = slices.Concat(
	[]target{
		ratio("word-count", "fused ÷ a plain loop on one core", 0.8, 1.2, "wordcount-fused backtrack", "wordcount sequential"),
		ratio("word-count", "combined ÷ a plain loop on one core", 1.2, 1.6, "wordcount-combined backtrack", "wordcount sequential"),
		ratio("word-count", "fused ÷ by hand on all cores, in memory", 0.6, 0.85, "wordcount-fused backtrack", "wordcount by-hand"),
		ratio("word-count", "÷ Flink, unchained", 4, 8, "wordcount backtrack", "wordcount flink unchained", "wordcount flink unchained"+copying),
		ratio("word-count", "fused ÷ Flink, chained", 3, 6, "wordcount-fused backtrack", "wordcount flink chained", "wordcount flink chained"+copying),
		ratio("word-count", "typed ÷ Flink, chained", 5, 8, "wordcount-typed backtrack", "wordcount flink chained", "wordcount flink chained"+copying),
		ratio("word-count", "÷ Storm, acked", 15, 30, "wordcount backtrack", "wordcount storm acked"),
	},
	strategies("word-count", "wordcount"),
	[]target{
		most("word-count", "resident memory, without the text", "MiB", 256, 128, "wordcount backtrack", "memory"),
		ratio("relay", "÷ Flink, unchained", 1.2, 2, "relay backtrack", "relay flink unchained", "relay flink unchained"+copying),
		ratio("relay", "fused ÷ Flink, chained", 1, 3, "relay-fused backtrack", "relay flink chained", "relay flink chained"+copying),
		ratio("relay", "typed ÷ Flink, unchained", 1.2, 2, "relay-typed backtrack", "relay flink unchained", "relay flink unchained"+copying),
		ratio("relay", "÷ Storm, acked", 15, 30, "relay backtrack", "relay storm acked"),
	},
	strategies("relay", "relay"),
	[]target{
		ratio("keyed", "÷ Flink, at its best", 3, 5, "keyed backtrack", "keyed flink unchained", "keyed flink unchained"+copying, "keyed flink chained", "keyed flink chained"+copying),
		ratio("keyed", "typed ÷ Flink, at its best", 3, 5, "keyed-typed backtrack", "keyed flink unchained", "keyed flink unchained"+copying, "keyed flink chained", "keyed flink chained"+copying),
		ratio("keyed", "÷ Storm, acked", 15, 30, "keyed backtrack", "keyed storm acked"),
	},
	strategies("keyed", "keyed"), strategies("strategies", "fanout"), strategies("strategies", "hops"),
	[]target{
		ratio("tasks", "64 splits and 64 counts ÷ 2 and 2", 0.8, 0.95, "64 tasks", "wordcount backtrack"),
		ratio("tasks", "250 and 250 ÷ 2 and 2", 0.6, 0.9, "250 tasks", "wordcount backtrack"),
		ratio("tasks", "64 and 64 ÷ Flink with as many", 1, 3, "64 tasks", "64 tasks, flink"),
		ratio("tasks", "250 and 250 ÷ Flink with as many", 1, 3, "250 tasks", "250 tasks, flink"),
		most("tasks", "250 and 250, 3 kills: replayed ÷ missed", "", 1, 1, "250 tasks, 3 kills", "replayed"),
		most("tasks", "250 and 250, 3 kills: caught up, slowest", "ms", 1000, 200, "250 tasks, 3 kills", "slowest"),
		most("tasks", "250 and 250, 3 kills: resident memory", "MiB", 700, 300, "250 tasks, 3 kills", "memory"),
		most("latency", "two hops at a tenth of full load, p99", "ms", 1.2, 0.3, "relay at a tenth", "p99"),
		most("latency", "two hops at half of full load, p99", "ms", 3, 1, "relay at half", "p99"),
		most("recovery", "killed task caught up, light state, median", "ms", 3, 1, "kills", "split p50"),
		most("recovery", "killed task caught up, light state, p99", "ms", 15, 5, "kills", "split p99"),
		most("recovery", "killed task caught up, 160 k keys, p99", "ms", 25, 10, "kills", "count p99"),
		ratio("workers", "two workers ÷ one", 0.8, 0.95, "2 workers", "1 worker"),
		ratio("workers", "64 splits and 64 counts ÷ 2 and 2, in two workers", 0.7, 0.95, "2 workers, 64 tasks", "2 workers"),
		ratio("windows", "tumbling ÷ the same count without window", 0.7, 0.9, "visits-tumbling backtrack", "visits backtrack"),
		ratio("windows", "hopping of 100 slices ÷ tumbling", 0.4, 0.8, "visits-hopping backtrack", "visits-tumbling backtrack"),
		{
			group: "windows", what: "watermarks' share of the bytes of messages", unit: "%", must: 2, goal: 0.5, figure: "bytes",
			needs: []string{"visits-timed backtrack", "visits backtrack"}, of: func(each []float64) float64 { return 100 * (1 - each[1]/each[0]) },
		},
		most("windows", "event time to result at a tenth of full load, p99", "ms", 20, 5, "tumbling at a tenth", "p99"),
		most("windows", "killed task with 1 M sessions caught up, median", "ms", 500, 100, "sessions, kills", "count p50"),
		ratio("secured", "two workers of a secured cluster ÷ one process", 0.7, 0.9, "2 workers, secured", "wordcount backtrack"),
		ratio("secured", "the same, typed", 0.7, 0.9, "2 workers, secured, typed", "wordcount-typed backtrack"),
		most("light", "CPU of a secured cluster, idle", "cores", 0.06, 0.02, "idle cluster", "cores"),
		most("light", "CPU of a secured cluster, 2,000 events a second", "cores", 0.3, 0.1, "2,000 events a second", "cores"),
	},
	nexmarkRows(),
	jetRows(),
)

// ratio is the throughput of a load divided by that of another, or of the fastest of several.
func ratio(group, what string, must, goal float64, needs ...string) target {
	return target{group: group, what: what, must: must, goal: goal, needs: needs}
}

// most is a bound on one of figuresOf.
func most(group, what, unit string, must, goal float64, need, figure string) target {
	return target{group: group, what: what, unit: unit, must: must, goal: goal, figure: figure, needs: []string{need}}
}

func strategies(group, workload string) []target {
	name := ""
	if group == "strategies" {
		name = workload + ": "
	}
	return []target{
		ratio(group, name+"backtrack ÷ none", 0.95, 1, workload+" backtrack", workload+" none"),
		ratio(group, name+"backtrack ÷ barrier", 0.95, 1, workload+" backtrack", workload+" barrier"),
	}
}

func nexmarkRows() (rows []target) {
	all := target{group: "nexmark", what: "÷ Flink, geometric mean of these", must: 5, goal: 10, of: func(rates []float64) float64 {
		var ratios []float64
		for pair := range slices.Chunk(rates, 2) {
			ratios = append(ratios, pair[0]/pair[1])
		}
		return geometricMean(ratios)
	}}
	for _, q := range queries {
		r := ratio("nexmark", q+" ÷ Flink", 3, 5, "nexmark-"+q+" backtrack", "nexmark-"+q+" flink chained")
		rows, all.needs = append(rows, r), append(all.needs, r.needs...)
	}
	const flink = "nexmark-q0 flink chained"
	return append(rows, all,
		ratio("nexmark", "q0, its sink in other tasks, ÷ Flink", 0.8, 2, "nexmark-q0-apart backtrack", flink),
		ratio("nexmark", "q0, that sink with Fuse, ÷ Flink", 0.8, 2, "nexmark-q0-fused backtrack", flink))
}

func jetRows() (rows []target) {
	for _, workload := range jetWorkloads {
		typed := workload
		if workload == "wordcount" {
			typed += "-typed"
		}
		rows = append(rows, ratio("jet", workload+" ÷ Jet", 1.2, 3, typed+" backtrack", workload+" jet fused"))
	}
	return rows
}

// figuresOf gives the figures of a run their names.
func figuresOf(r *report.Run, put func(name string, v float64)) {
	put("", r.Throughput)
	put("memory", float64(r.Memory-r.Input)/(1<<20))
	if r.Latency != nil {
		put("p99", r.Latency.P99)
	}
	if r.Cores != nil {
		put("cores", r.Cores.Sum())
	}
	if r.Messages != nil { // on channels, for each result
		put("bytes", float64(r.Messages.Data.Bytes+r.Messages.Control.Bytes)/float64(r.Results))
	}
	var missed, again, slowest float64
	took := map[string][]float64{} // until a killed task had caught up, by operator
	for _, c := range r.Recoveries {
		operator, _, _ := strings.Cut(c.Task, ".")
		took[operator] = append(took[operator], c.Took)
		missed, again, slowest = missed+float64(c.Missed), again+float64(c.Replayed), max(slowest, c.Took)
	}
	for operator, all := range took {
		slices.Sort(all)
		put(operator+" p50", all[(len(all)*50-1)/100]) // by nearest rank
		put(operator+" p99", all[(len(all)*99-1)/100])
	}
	if len(took) > 0 {
		put("slowest", slowest)
		put("replayed", math.Round(1000*again/missed)/1000) // one tuple too many of a million is none
	}
}
