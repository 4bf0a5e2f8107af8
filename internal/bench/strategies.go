package bench

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback"
	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// The strategies and transports that are compared, in the order of the table.
var (
	comparedStrategies = []string{"ack", "acker", "barrier", "backtrack"}
	comparedTransports = []askback.Transport{askback.Memory, askback.NATS}
)

// These limits let --quick succeed on a machine that is busy, or that stalls.
const (
	// quickLoad is the highest load, in words a second. A short run can overestimate the throughput, and acker may
	// never clear a backlog that takes longer than its timeout.
	quickLoad = 10_000
	// quickPatience is the duration from which a starved run is no longer repeated.
	quickPatience = 20 * time.Second
	// leastThroughput is the words a second below which a run at full speed is starved.
	leastThroughput = 100
)

// A strategiesSuite is askback bench strategies. It runs the word count twice for each strategy and transport: at
// full speed, and then at a steady load under repeated kills.
type strategiesSuite struct {
	Strategies
	svgFile string

	fullSpeed, underKills workloads.Spec
	wordsPerLine          float64 // throughput is in words, and a source's rate in lines
	started               int     // runs, for the progress
}

func (f *strategiesSuite) command(r *runner) *cobra.Command {
	c := &cobra.Command{
		Use:   "strategies",
		Short: "Compare ack, acker, barrier and backtrack in under two minutes",
		Long: `Strategies counts the words of Go's own source under four recovery strategies, with tuples in memory and
over NATS. It takes under two minutes, and needs only Go. Run nothing else on the machine meanwhile.

  ack        waits for the acknowledgement of each tuple
  acker      is Storm's way: the source repeats what has timed out
  barrier    is Flink's way: all tasks roll back to a checkpoint
  backtrack  restores the killed task, which asks for what it missed

Each runs first at full speed, and then at a steady load while a counting task is killed five times. The load is half
the throughput of the slower of barrier and backtrack. A strategy that is slower still gets half of its own throughput.

The output is a table, a chart of the output around a kill, and the findings in a few sentences. Ctrl-C prints the
results so far. To choose another workload, rate or fault, use "askback bench" itself.`,
		Example: `  askback bench strategies
  askback bench strategies --svg compare.svg`,
	}
	fl := c.Flags()
	fl.StringVar(&f.svgFile, "svg", "", "file for the chart as a picture")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	fl.BoolVar(&f.Settings.Quick, "quick", false, "very short runs, to check the setup; ignore their figures")
	return c
}

func (f *strategiesSuite) prepare(r *runner) error {
	f.fullSpeed, f.underKills = strategySpecs(f.Settings.Quick)
	text, err := workloads.GoSource(f.fullSpeed.TextLimit)
	if err != nil {
		return err
	}
	f.wordsPerLine = float64(text.Words) / float64(text.Len())

	f.Format = report.Format
	f.Made = time.Now().Round(time.Second)
	f.Commit = workloads.Commit()
	f.Machine = workloads.Machine()
	f.Settings.Text = text.Bytes
	f.Settings.Kills = f.underKills.Kills
	f.Settings.Duration = f.underKills.Duration.Seconds()
	f.Settings.Deadline = ms(f.underKills.Deadline)
	f.Settings.AckerTimeout = ms(f.underKills.MessageTimeout)
	f.Rows = []*strategyRow{}
	return r.saveTo(output{}, output{"--svg", f.svgFile, f.writeChart})
}

// strategySpecs returns the two runs of each strategy. Their lengths make all sixteen fit into two minutes.
func strategySpecs(quick bool) (fullSpeed, underKills workloads.Spec) {
	fullSpeed = workloads.Spec{
		Workload: "wordcount", Parallel: 2, TextLimit: 16e6, Shuffled: true,
		Warmup: 500 * time.Millisecond, Duration: 2 * time.Second,
	}
	underKills = fullSpeed
	underKills.Kills = 5
	underKills.KillGap = time.Second      // the checkpoint interval, so that kills come at all distances from one
	underKills.Duration = 8 * time.Second // ends a second after the last kill
	underKills.Deadline = 100 * time.Millisecond
	underKills.MessageTimeout = time.Second // the default would add 30 s to each of acker's runs
	if quick {
		underKills.MessageTimeout = 300 * time.Millisecond
		fullSpeed.TextLimit = 1e6
		fullSpeed.Warmup = 0
		fullSpeed.Duration = 900 * time.Millisecond
		underKills.TextLimit = fullSpeed.TextLimit
		underKills.Warmup = 0
		underKills.Kills = 2
		underKills.KillGap = 150 * time.Millisecond
		underKills.Duration = fullSpeed.Duration
	}
	return fullSpeed, underKills
}

func (f *strategiesSuite) measure(r *runner) error {
	var plan []measurement
	add := func(phase string, transport askback.Transport, script func(*trial, string, askback.Transport)) {
		for _, strategy := range comparedStrategies {
			plan = append(plan, measurement{
				name:   fmt.Sprintf("%s %s, %s", strategy, transportText[transport], phase),
				script: func(t *trial) { script(t, strategy, transport) },
			})
		}
	}
	for _, transport := range comparedTransports {
		add("full speed", transport, f.measureThroughput)
		add("under kills", transport, f.measureKills)
	}

	began := time.Now()
	before, known := workloads.Elsewhere()
	err := r.rounds(1, func(int) []measurement { return plan })
	if known {
		after, _ := workloads.Elsewhere()
		f.Others = max(0, float64(after-before)/float64(time.Since(began)))
	}
	f.Interrupted = r.ctx.Err() != nil
	return err
}

func (f *strategiesSuite) measureThroughput(t *trial, strategy string, transport askback.Transport) {
	spec := f.fullSpeed
	if strategy == "ack" {
		// With the default window, ack takes seconds to fill its queues, and until then counts words at half of its
		// later rate. Short queues let it reach that rate within the warm-up.
		spec.Window = 32 << 10
	}
	spec.Transport = transport
	run := f.completeRun(t, strategy, spec)
	f.Rows = append(f.Rows, &strategyRow{
		Strategy: strategy, Transport: transport, Guarantee: run.Guarantee, Throughput: run.Throughput,
	})
}

func (f *strategiesSuite) measureKills(t *trial, strategy string, transport askback.Transport) {
	row := f.row(strategy, transport)
	t.expect(row != nil, "its load follows from its throughput, which was not measured")
	load := f.loadOf(row)
	spec := f.underKills
	spec.Transport = transport
	spec.Rate = load / f.wordsPerLine
	run := f.completeRun(t, strategy, spec)
	t.expect(run.Outcome.Checked, "the counts were not checked: %s", run.Outcome.Why)
	t.expect(len(run.Kills) == spec.Kills, "the run ended after %d of %d kills", len(run.Kills), spec.Kills)
	row.Killed = &killedRun{
		Load: load, Kills: run.Kills, OnTime: *run.OnTime, Outcome: *run.Outcome, Series: run.Series,
	}
}

// loadOf returns the words a second for a run under kills.
//
// One load for all would either overload ack or leave the others idle, with nothing to recover. So no strategy gets
// more than half of its own throughput, and the two that give the same guarantee get the same load.
func (s *Strategies) loadOf(row *strategyRow) float64 {
	least := row.Throughput
	for _, strategy := range []string{"barrier", "backtrack"} {
		other := s.row(strategy, row.Transport)
		if other != nil {
			least = min(least, other.Throughput)
		}
	}
	if s.Settings.Quick {
		return min(least/2, quickLoad)
	}
	return least / 2
}

// completeRun returns a run that has counted words. With --quick, it doubles the duration while the run is starved.
func (f *strategiesSuite) completeRun(t *trial, strategy string, spec workloads.Spec) *report.Run {
	f.started++
	name := fmt.Sprintf("%2d/%d  %-33s", f.started, 2*len(comparedStrategies)*len(comparedTransports), t.name)
	run := runStrategy(t, name, strategy, spec)
	for f.Settings.Quick && starved(run, spec) && spec.Duration < quickPatience {
		spec.Duration *= 2
		fmt.Fprintf(t.progress, "%s too short; repeating it for %v\n", name, spec.Duration)
		run = runStrategy(t, name, strategy, spec)
	}
	t.expect(run.Error == "", "%s", run.Error)
	t.expect(run.Throughput > 0, "no word was counted")
	fmt.Fprintf(t.progress, "%s %s words/s\n", name, report.Count(run.Throughput))
	return run
}

// starved reports whether a run's time was up before it had counted words and made all its kills. A run that failed
// or broke its guarantee is never starved, so that repeating it cannot hide a bug.
func starved(run *report.Run, spec workloads.Spec) bool {
	counts := run.Outcome
	switch {
	case counts == nil || !counts.Checked:
		return false
	case counts.Lost > 0 && run.Name != "acker", counts.Duplicated > 0 && run.Guarantee == "exactly once":
		return false
	case spec.Rate == 0:
		return run.Throughput < leastThroughput
	}
	return run.Throughput == 0 || len(run.Kills) < spec.Kills
}

// runStrategy makes one run, and shows its progress under a name.
func runStrategy(t *trial, name, strategy string, spec workloads.Spec) *report.Run {
	shown := newTicker(t.progress, spec)
	shown.name = name
	c := t.comparison(spec, shown, strategy)
	c.OnStart = func(string, int) { shown.show("%s preparing", shown.name) }
	result, err := c.Run(t.ctx)
	shown.show("")
	t.check(err)
	return result.Runs[0]
}

func (f *strategiesSuite) encode(w io.Writer) error { return rig.Encode(w, f.Strategies) }
