package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os/exec"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/report"
)

// jobsOptions are the flags that its results record.
type jobsOptions struct {
	Only    []string `json:"only"`
	Repeat  int      `json:"repeat"`
	Orders  int      `json:"orders"`
	Budget  int64    `json:"budget_bytes"`
	Against string   `json:"against,omitempty"`
}

// growthGroup runs the job dedup-disk at two sizes.
const growthGroup = "growth"

// Jobs are the results of askback bench jobs. The fields are as for Connectors.
type Jobs struct {
	Machine report.Machine       `json:"machine"`
	Commit  string               `json:"commit,omitempty"`
	Options jobsOptions          `json:"options"`
	Figures map[string][]float64 `json:"figures"`
	Errors  map[string]string    `json:"errors,omitempty"`
	Rows    []fullRow            `json:"rows"`
}

// A jobsSuite is askback bench jobs.
type jobsSuite struct {
	Jobs
	profiles string
	expected map[string]digest // by job and number of orders
}

func jobGroups() (names []string) {
	for _, w := range allWholeJobs {
		names = append(names, w.name)
	}
	return append(names, growthGroup)
}

func (s *jobsSuite) command(r *runner) *cobra.Command {
	o := &s.Options
	c := &cobra.Command{
		Use:   "jobs",
		Short: "Measure whole jobs beside a plain loop, or beside another build",
		Long: `Jobs runs jobs from JSON files to JSON files, with default settings and a log on disk. Each is also run
as a plain loop with encoding/json, whose results it must equal.

  sums, sums-disk     the sum of each shop and minute, with state in memory or on disk
  copy                the source, and the sink
  drop                a copy through a step that may drop values
  lookup              a copy through a lookup that its cache answers
  dedup, dedup-disk   the first order of each id
  copy-fused, drop-fused
                      copy and drop with Fuse; they count in no mean
  growth              dedup-disk at 3 times and at 0.3 times --orders

With --against it measures a change to the code. This build and the other one run each job in turns of 25 ms, so that
both meet the same state of the machine, and the table shows the ratio of their processor times.

The exit status is 1 if a measurement failed or a result was wrong.`,
		Example: `  askback bench jobs
  askback bench jobs --only copy,lookup --against ./askback-old`,
	}
	o.Budget = 64 << 20
	fl := c.Flags()
	fl.StringSliceVar(&o.Only, "only", nil, "the jobs to measure: "+strings.Join(jobGroups(), ", ")+" (default: all)")
	fl.IntVar(&o.Repeat, "repeat", 3, "how many rounds to make")
	fl.IntVar(&o.Orders, "orders", 1_000_000, "orders that each job reads")
	fl.Var((*settings.Bytes)(&o.Budget), "budget", "memory of each task for state on disk")
	fl.StringVar(&o.Against, "against", "", "another build of askback to compare with, in place of the plain loop")
	fl.StringVar(&s.profiles, "profiles", "", "existing directory for CPU profiles of this build's jobs; profiling changes the figures")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	return c
}

func (s *jobsSuite) prepare(r *runner) error {
	s.Machine, s.Commit, s.Figures, s.Errors = workloads.Machine(), workloads.Commit(), map[string][]float64{}, r.failed
	s.expected = map[string]digest{}
	o := s.Options
	if _, err := exec.LookPath(o.Against); o.Against != "" && err != nil {
		return require(false, "--against: %v: want the path of an askback that has bench jobs", err)
	}
	return cmp.Or(among("--only", o.Only, jobGroups()), atLeast("--repeat", o.Repeat, 1), atLeast("--orders", o.Orders, 10),
		require(o.Budget >= 16<<20, "--budget: want 16MiB or more"))
}

// A wholeRun is a job at a size.
type wholeRun struct {
	name, job string
	orders    int
}

func (o jobsOptions) runs() (all []wholeRun) {
	for _, w := range allWholeJobs {
		if chosen(o.Only, w.name) {
			all = append(all, wholeRun{w.name, w.name, o.Orders})
		}
	}
	if chosen(o.Only, growthGroup) {
		all = append(all, wholeRun{"growth-small", "dedup-disk", o.Orders * 3 / 10}, wholeRun{"growth-large", "dedup-disk", o.Orders * 3})
	}
	return all
}

func (s *jobsSuite) measure(r *runner) error {
	return r.rounds(s.Options.Repeat, func(int) (all []measurement) {
		for _, run := range s.Options.runs() {
			all = append(all, measurement{name: run.name, script: func(t *trial) { jobsTrial{t, s, run}.script() }})
		}
		return all
	})
}

func (r *Jobs) scores() []score {
	var ratios, times []target
	var speeds []string
	for _, run := range r.Options.runs() {
		name := run.name
		if name != run.job {
			name = fmt.Sprintf("%s, %s orders", run.job, report.Count(float64(run.orders)))
		}
		ratios = append(ratios,
			target{what: name + ": CPU time ÷ the other build's", needs: []string{run.name + "-cpu", run.name + "-other-cpu"}},
			target{what: name + ": speed ÷ the loop's", needs: []string{run.name + "-speed"}})
		times = append(times, target{what: name + ": CPU time of an order", unit: "µs", needs: []string{run.name + "-cpu"}})
	}
	for _, w := range wholeJobs {
		speeds = append(speeds, w.name+"-speed")
	}
	return byRound(r.Figures).scores(slices.Concat([]target{
		{what: "all jobs: speed ÷ the loop's, geometric mean", must: 3, goal: 6, needs: speeds, of: geometricMean},
		{what: "all jobs: speed ÷ the loop's, least", must: 1, goal: 2, needs: speeds, of: slices.Min[[]float64]},
		{what: "dedup-disk: CPU time of an order at 10 times the orders", unit: "×", must: 1.5, goal: 1.1, needs: []string{"growth-large-cpu", "growth-small-cpu"}},
	}, ratios, times))
}

func geometricMean(values []float64) float64 {
	product := 1.0
	for _, v := range values {
		product *= v
	}
	return math.Pow(product, 1/float64(len(values)))
}

func (r Jobs) encode(w io.Writer) error {
	for _, row := range rowsOf(r.scores()) {
		r.Rows = append(r.Rows, fullRow(row))
	}
	return json.NewEncoder(w).Encode(r)
}

func (r *Jobs) print(p *rig.Page) {
	printResults(p, r.scores(), r.Errors, report.Origin(r.Machine, r.Commit))
}
