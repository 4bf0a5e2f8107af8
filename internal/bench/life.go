package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// lifeOptions are the flags of askback bench life.
type lifeOptions struct {
	Keys    []int         `json:"keys"`
	Rate    int           `json:"rate"`
	Rounds  int           `json:"rounds"`
	Peers   string        `json:"peers"`
	Workers int           `json:"workers"`
	Lookups int           `json:"lookups"`
	Warmup  time.Duration `json:"warmup_ns"`
}

// Life is the results of askback bench life.
type Life struct {
	Machine      report.Machine `json:"machine"`
	Commit       string         `json:"commit,omitempty"`
	Options      lifeOptions    `json:"options"`
	Measurements []lifeRun      `json:"measurements"`
	Overloaded   []float64      `json:"overloaded_ms,omitempty"` // see rescaleOverloaded; one a round
	Rows         []row          `json:"rows"`
	Points       []float64      `json:"restore_point_ratios,omitempty"` // see pointRatio; one a round
}

// A lifeRun is the life of one job, whose results were right.
type lifeRun struct {
	System    string  `json:"system"`
	Keys      int     `json:"keys"`
	Round     int     `json:"round"`
	Upgrade   change  `json:"upgrade"`
	Rescale   change  `json:"rescale"`
	LookupP50 float64 `json:"lookup_p50_ms,omitempty"`
	LookupP99 float64 `json:"lookup_p99_ms,omitempty"`
}

// A change is an upgrade or a rescale. Its times count from the start of the command.
type change struct {
	Took     float64 `json:"took_ms"`
	Gap      float64 `json:"gap_ms"` // the longest in the output
	GapAt    float64 `json:"gap_at_ms"`
	QuietGap float64 `json:"quiet_gap_ms"`       // the longest in a period as long as Took, without a change
	Pause    float64 `json:"pause_ms,omitempty"` // as nimbus reports it
	Stages   []stage `json:"stages,omitempty"`

	began time.Time
	took  time.Duration
}

// A stage is a part of a change, from when the client has learned of it. Short ones may be missed.
type stage struct {
	Doing string  `json:"doing"`
	At    float64 `json:"at_ms"`
}

func (c *change) stage(doing string) {
	c.Stages = append(c.Stages, stage{doing, ms(time.Since(c.began))})
}

// A lifeSuite is askback bench life: a job that counts keys is upgraded and rescaled under load.
type lifeSuite struct{ Life }

func (s *lifeSuite) command(r *runner) *cobra.Command {
	o := &s.Options
	c := &cobra.Command{
		Use:   "life",
		Short: "Measure upgrades, rescales and lookups of a job with large state, beside Flink",
		Long: `Life starts a cluster on this machine, and a job that counts keys. It fills the job's state, and then updates random
keys at a steady rate. Under that load it upgrades the job, gives its keyed step 3 tasks instead of 2, and looks up keys.
Flink does the same changes by a stop with a savepoint and a restart, which needs Java 17 and Maven.
Each round also rescales a job that has an hour's backlog before a step of 2 ms.

It prints the longest gap in the output during each change, and the time of a lookup: the median of all rounds, and
their range. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

The exit status is 1 if a measurement failed or a count was wrong.`,
		Example: `  askback bench life
  askback bench life --keys 100000 --rounds 1 --peers none --json`,
	}
	fl := c.Flags()
	fl.IntSliceVar(&o.Keys, "keys", []int{1_000_000, 10_000_000}, "the sizes of the state")
	fl.IntVar(&o.Rate, "rate", 20_000, "updates a second")
	fl.IntVar(&o.Rounds, "rounds", 3, "how many rounds to make")
	fl.StringVar(&o.Peers, "peers", "flink", `flink, or "none"`)
	fl.IntVar(&o.Workers, "workers", 2, "worker processes of Askback's job")
	fl.IntVar(&o.Lookups, "lookups", 2000, "how many keys to look up")
	fl.DurationVar(&o.Warmup, "warmup", 2*time.Second, "time under load before each change, and before the period without one")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table, with the stages of each change")
	return c
}

func (s *lifeSuite) prepare(*runner) error {
	s.Machine, s.Commit = workloads.Machine(), workloads.Commit()
	o := s.Options
	return cmp.Or(
		checkLoad(o.Keys, o.Rate, o.Warmup), among("--peers", []string{o.Peers}, []string{peers.Flink, "none"}),
		atLeast("--rounds", o.Rounds, 1), atLeast("--workers", o.Workers, 1), atLeast("--lookups", o.Lookups, 1),
	)
}

func (s *lifeSuite) measure(r *runner) error {
	o, systems := s.Options, []string{"askback"}
	if o.Peers == peers.Flink {
		systems = append(systems, peers.Flink)
		if err := peers.Build(r.ctx, peers.Flink, ""); err != nil {
			return fmt.Errorf("%w; --peers none leaves Flink out", err)
		}
	}
	return r.rounds(o.Rounds, func(round int) (all []measurement) {
		all = append(all, measurement{name: restorePoints, limit: 30 * time.Minute, script: func(t *trial) {
			s.Points = append(s.Points, t.pointRatio(o))
		}})
		for _, keys := range o.Keys {
			for _, system := range systems {
				all = append(all, measurement{name: sized(system, keys), limit: 30 * time.Minute, script: func(t *trial) {
					m := lifeRun{System: system, Keys: keys, Round: round}
					lifeTrial{t.observeCounts(keys), o, &m}.live()
					s.Measurements = append(s.Measurements, m)
				}})
			}
		}
		return append(all, measurement{name: overloaded, limit: 5 * time.Minute, script: func(t *trial) {
			s.Overloaded = append(s.Overloaded, ms(t.rescaleOverloaded(o)))
		}})
	})
}

func (r *Life) scores() []score {
	f, kinds := figures{}, []string{"upgrade", "2 → 3 tasks"}
	for _, m := range r.Measurements {
		put := func(name string, v float64) { f.put(sized(m.System, m.Keys), name, m.Round, v) }
		for i, c := range []change{m.Upgrade, m.Rescale} {
			put(kinds[i]+" gap", c.Gap)
			put(kinds[i]+" quiet", c.QuietGap)
			put(kinds[i]+" took", c.Took)
		}
		put("lookup p50", m.LookupP50)
		put("lookup p99", m.LookupP99)
	}
	var all []target
	fewest := slices.Min(r.Options.Keys)
	for round, ratio := range r.Points {
		f.put(restorePoints, "cpu", round, ratio)
	}
	all = append(all, target{what: sized(restorePoints, fewest) + ": CPU time with ÷ without", figure: "cpu", must: 1.05, goal: 1.01, needs: []string{restorePoints}})
	for _, kind := range append(kinds, "lookup") { // a kind has the rows whose figures it has
		for _, keys := range r.Options.Keys {
			add := func(what, figure string, must, goal float64, needs ...string) {
				all = append(all, target{what: sized(kind, keys) + ": " + what, figure: kind + " " + figure, must: must, goal: goal, needs: needs})
			}
			ours, theirs := sized("askback", keys), sized(peers.Flink, keys)
			if keys == fewest {
				add("gap in ms", "gap", 1000, 100, ours)
			} else {
				add("gap in ms", "gap", 0, 0, ours)
				add("gap ÷ that at "+keysText(fewest), "gap", 2, 1.2, ours, sized("askback", fewest))
			}
			add("gap without it, in ms", "quiet", 0, 0, ours)
			add("whole time in ms", "took", 0, 0, ours)
			add("Flink's gap in ms", "gap", 0, 0, theirs)
			add("Flink's gap ÷ ours", "gap", 3, 20, theirs, ours)
			add("p50 in ms", "p50", 0, 0, ours)
			add("p99 in ms", "p99", 10, 2, ours)
		}
	}
	for round, took := range r.Overloaded {
		f.put(overloaded, "took", round, took)
	}
	all = append(all, target{what: "2 → 3 tasks, overloaded: whole time in ms", figure: "took", must: 5000, goal: 1000, needs: []string{overloaded}})
	return f.scores(all)
}

func (r *Life) encode(w io.Writer) error {
	r.Rows = rowsOf(r.scores())
	return json.NewEncoder(w).Encode(r)
}

func (r *Life) print(p *rig.Page) {
	printScores(p, r.scores())
	p.Line("%s", report.Origin(r.Machine, r.Commit))
}
