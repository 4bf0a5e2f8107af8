package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/report"
)

// tablesOptions are the flags that its results record.
type tablesOptions struct {
	Only        []string      `json:"only"`
	Peers       []string      `json:"peers"`
	Repeat      int           `json:"repeat"`
	Rows        int           `json:"rows"`
	Changes     int           `json:"changes"`
	Kills       int           `json:"kills"`
	Rate        int           `json:"rate"`
	Duration    time.Duration `json:"duration_ns"`
	Transaction int           `json:"transaction"`
	Budget      int64         `json:"budget_bytes"`
	Parallel    int           `json:"parallel"`
}

// tableGroups is what --only chooses from.
var tableGroups = []string{"kills", "rate", "latency", "cost", "memory", "restart"}

// Tables are the results of askback bench tables. The fields are as for Connectors.
type Tables struct {
	Machine report.Machine       `json:"machine"`
	Commit  string               `json:"commit,omitempty"`
	Options tablesOptions        `json:"options"`
	Figures map[string][]float64 `json:"figures"`
	Errors  map[string]string    `json:"errors,omitempty"`
	Rows    []fullRow            `json:"rows"`
}

// A tablesSuite is askback bench tables.
type tablesSuite struct {
	Tables
	profiles string
}

func (s *tablesSuite) command(r *runner) *cobra.Command {
	o := &s.Options
	c := &cobra.Command{
		Use:   "tables",
		Short: "Measure queries over changing tables, beside Flink CDC",
		Long: `Tables joins orders to shops and sums them by region, from PostgreSQL to PostgreSQL, and checks the result against
PostgreSQL's own query. It prints the median of all rounds, and their range.

  kills     commits of the target with a total that never existed, while tasks and the process are killed
  rate      changes a second of a backlog in the slot, divided by Flink CDC
  latency   from a commit in the source to the commit in the target that has it
  cost      processor time of one change, at 10 times the rows and in groups 10 times as large; without a database
  memory    peak resident memory for one large transaction, with state on disk
  restart   peak resident memory of the first load of 10 times the rows, and the processor time of a restart

It starts a PostgreSQL on loopback, which must be installed. Flink needs Java 17 and Maven. The defaults take 5 to
10 minutes. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the figures so far.

The exit status is 1 if a measurement failed or a result was wrong.`,
		Example: `  askback bench tables
  askback bench tables --only rate,latency --repeat 5
  askback bench tables --only memory --transaction 500000 --profiles .`,
	}
	o.Budget = 32 << 20
	fl := c.Flags()
	fl.StringSliceVar(&o.Only, "only", nil, "the groups to measure: "+strings.Join(tableGroups, ", ")+" (default: all)")
	fl.StringSliceVar(&o.Peers, "peers", []string{"flink"}, `the peer of group rate, or "none"`)
	fl.IntVar(&o.Repeat, "repeat", 1, "how many rounds to make")
	fl.IntVar(&o.Rows, "rows", 100_000,
		"rows at the start, in all groups but memory; cost and restart take 10 times as many")
	fl.IntVar(&o.Changes, "changes", 300_000, "changes that are timed in the groups rate and cost")
	fl.IntVar(&o.Kills, "kills", 30, "kills of group kills; every fifth is of the process")
	fl.IntVar(&o.Rate, "rate", 1000, "transactions a second of group latency")
	fl.DurationVar(&o.Duration, "duration", 20*time.Second, "how long group latency commits")
	fl.IntVar(&o.Transaction, "transaction", 2_000_000, "rows of the transaction of group memory")
	fl.Var((*settings.Bytes)(&o.Budget), "budget", "memory of each task for state on disk, in group memory")
	fl.IntVar(&o.Parallel, "parallel", 1, "tasks of each step, Askback's and Flink's")
	fl.StringVar(&s.profiles, "profiles", "", "existing directory for profiles of the measured part of Askback's jobs; profiling changes the figures")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	return c
}

func (s *tablesSuite) prepare(r *runner) error {
	s.Machine, s.Commit, s.Figures, s.Errors = workloads.Machine(), workloads.Commit(), map[string][]float64{}, r.failed
	o := s.Options
	return cmp.Or(
		among("--only", o.Only, tableGroups), among("--peers", o.Peers, []string{"flink", "none"}),
		atLeast("--repeat", o.Repeat, 1), atLeast("--kills", o.Kills, 1), atLeast("--rate", o.Rate, 10), atLeast("--duration", o.Duration, time.Second),
		atLeast("--transaction", o.Transaction, 1), atLeast("--parallel", o.Parallel, 1), require(o.Budget >= 16<<20, "--budget: want 16MiB or more"),
		require(o.Rows > 0 && o.Rows%regions == 0, "--rows %d: want a multiple of %d", o.Rows, regions),
		require(o.Changes > 0 && o.Changes%costRound == 0, "--changes %d: want a multiple of %d", o.Changes, costRound),
	)
}

func (s *tablesSuite) measure(r *runner) error {
	o := s.Options
	return r.rounds(o.Repeat, func(int) (all []measurement) {
		add := func(name string, script func(tablesTrial)) {
			if group, _, _ := strings.Cut(name, "-"); chosen(o.Only, group) {
				all = append(all, measurement{name: name, script: func(t *trial) { script(tablesTrial{t, s, o}) }})
			}
		}
		add("kills", tablesTrial.kills)
		add("rate-askback", func(t tablesTrial) { t.rate(false) })
		if slices.Contains(o.Peers, "flink") {
			add("rate-flink", func(t tablesTrial) { t.rate(true) })
		}
		add("latency", tablesTrial.latency)
		for _, q := range costQueries {
			add("cost-"+q, func(t tablesTrial) { t.cost(q, o.Rows, costGroups) })
			add("cost-"+q+"-rows", func(t tablesTrial) { t.cost(q, 10*o.Rows, 10*costGroups) })
			add("cost-"+q+"-group", func(t tablesTrial) { t.cost(q, o.Rows, costGroups/10) })
		}
		add("memory", tablesTrial.memory)
		add("restart-grouped", func(t tablesTrial) { t.restart(true) })
		add("restart-whole", func(t tablesTrial) { t.restart(false) })
		return all
	})
}

func (r *Tables) scores() []score {
	o := r.Options
	latency := fmt.Sprintf("commit to commit at %s a second, ", report.Count(float64(o.Rate)))
	targets := []target{
		{what: "commits with a total that never existed", zero: true, needs: []string{"kills-wrong"}},
		{what: "commits that were checked", needs: []string{"kills-commits"}},
		{what: "commits larger than a batch", needs: []string{"kills-large"}},
		{what: "changes a second, ÷ Flink CDC", must: 2, goal: 5, needs: []string{"rate-askback", "rate-flink"}},
		{what: "changes a second, Askback", needs: []string{"rate-askback"}},
		{what: "changes a second, Flink CDC", needs: []string{"rate-flink"}},
		{what: latency + "p99", unit: "ms", must: 200, goal: 30, needs: []string{"latency-p99"}},
		{what: latency + "p50", unit: "ms", needs: []string{"latency-p50"}},
	}
	for _, q := range costQueries {
		base := "cost-" + q
		targets = append(targets,
			target{what: q + ": CPU of a change", unit: "µs", needs: []string{base}},
			target{what: q + ": at 10 times the rows", unit: "×", must: 1.5, goal: 1.1, needs: []string{base + "-rows", base}},
			target{what: q + ": in a group 10 times as large", unit: "×", must: 1.5, goal: 1.1, needs: []string{base + "-group", base}})
	}
	peak := fmt.Sprintf("peak memory, a transaction of %s rows", report.Count(float64(o.Transaction)))
	load := fmt.Sprintf("the first load of %s rows", report.Count(float64(10*o.Rows)))
	targets = append(targets, target{what: peak, unit: "MiB", must: 600, goal: 300, needs: []string{"memory"}})
	for _, how := range []string{"grouped", "whole"} {
		of, cpu := "restart-"+how, "restart-"+how+"-load"
		targets = append(targets,
			target{what: how + ": peak memory, " + load, unit: "MiB", must: 950, goal: 380, needs: []string{of + "-memory"}},
			target{what: how + ": CPU of that load", unit: "ms", needs: []string{cpu}},
			target{what: how + ": CPU of a restart ÷ that", unit: "×", must: 0.15, goal: 0.03, needs: []string{of, cpu}})
	}
	return byRound(r.Figures).scores(targets)
}

func (r Tables) encode(w io.Writer) error {
	for _, row := range rowsOf(r.scores()) {
		r.Rows = append(r.Rows, fullRow(row))
	}
	return json.NewEncoder(w).Encode(r)
}

func (r *Tables) print(p *rig.Page) {
	printResults(p, r.scores(), r.Errors, report.Origin(r.Machine, r.Commit))
}

// printResults prints some rows, one for each measurement that has failed, and where they were measured.
func printResults(p *rig.Page, all []score, failed map[string]string, origin string) {
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		all = append(all, score{What: name, Why: failed[name]})
	}
	printScores(p, all)
	p.Line("%s", origin)
}
