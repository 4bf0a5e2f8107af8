package bench

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/askback/askback"
	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/report"
)

// A compareSuite is askback bench itself: one workload under several strategies, and in the peers.
type compareSuite struct {
	spec                           workloads.Spec
	strategies, rate, fault, peers string
	repeat                         int
	detect                         time.Duration
	jsonFile, html                 string

	comparison *workloads.Comparison
	report     *report.Report
}

func (f *compareSuite) command(r *runner) *cobra.Command {
	var about strings.Builder
	for _, w := range workloads.Workloads {
		fmt.Fprintf(&about, "  %-11s %s\n", w.Name, w.About)
	}
	c := &cobra.Command{
		Use:   "bench",
		Short: "Compare the recovery strategies, and the effect of a fault on each",
		Long: `Bench runs one workload under each of several recovery strategies in turn, A B C A B C, on the same transport, and
does the same fault to each. Every measurement has a process of its own. Afterwards the results are compared with
those of a plain sequential program. For a first comparison that needs no flags, run "askback bench strategies".

Workloads:
` + about.String() + `
Faults, at a moment after the warm-up:
  task@5s             a random bolt's task is killed, the same of every strategy
  tasks@5s            a task and one of its sources are killed
  worker@5s           the process is killed by SIGKILL, and started again
  nats@5s             the NATS server, a process of its own then, is killed by SIGKILL, and started again
  freeze-sink@5s:60s  the sink takes nothing for a minute

Latency is counted from the moment when a tuple was due by --rate, so a pause is not left out of it. With --rate max
there is no such moment: then it is mostly the time that tuples spend in queues.

The table is about the time before the fault: results a second, the ratio to the first strategy, latency, processor
time for each result, memory without the input, NATS messages and which part of them carried data, and of the whole
run the results lost and counted twice. A second table is about the fault, in ms since it: when it was detected, when the
last sink that had stopped went on, when results came at nine tenths of their rate, and when they were as fresh as
before; how old the oldest result was; tuples that restored tasks missed, that were replayed, processed again, and
sent again in all; and how many tasks that were not killed stopped or restarted. The median of all runs is shown.

Compare ratios within one report only; absolute figures depend on the machine. "askback bench scores" measures all that
Askback is to reach.`,
		Example: `  askback bench                                            word count, all strategies
  askback bench --workload wordcount --fault task@5s --html report.html
  askback bench --workload relay --rate 100000 --fault worker@5s
  askback bench --strategies none,backtrack --repeat 10    is the difference real?
  askback bench --workload relay --rate 20000 --duration 80s --fault freeze-sink@5s:60s --strategies acker,backtrack
  askback bench --workload wordcount --fault task@5s --peers storm,flink --html report.html
  askback bench --workload hops --hops 16 --parallel 1 --json-file result.json`,
	}
	fl := c.Flags()
	fl.StringVar(&f.spec.Workload, "workload", "wordcount", "the topology to run")
	fl.StringVar(&f.strategies, "strategies", strings.Join(workloads.Contenders(), ","), "the strategies to compare, and plain programs: sequential, on one core, and by-hand, on all; ratios are to the first")
	fl.DurationVar(&f.spec.Duration, "duration", 10*time.Second, "how long each measurement takes")
	fl.DurationVar(&f.spec.Warmup, "warmup", time.Second, "how long each runs before that")
	fl.StringVar(&f.rate, "rate", "max", `tuples (of wordcount: lines) a second that the sources emit, or "max"`)
	fl.IntVar(&f.spec.Parallel, "parallel", 2, "tasks of each operator")
	fl.IntVar(&f.spec.Hops, "hops", 4, "length of the chain of workload hops, 1 to 16")
	fl.StringVar((*string)(&f.spec.Transport), "transport", string(askback.Memory), "how tuples travel from task to task: memory, or nats (over the server, as between workers of a cluster)")
	fl.StringVar(&f.fault, "fault", "none", "the fault to inject, and when")
	fl.IntVar(&f.repeat, "repeat", 1, "how many times to measure each strategy")
	fl.Uint64Var(&f.spec.Seed, "seed", 1, "chooses the task that is killed, and random keys")
	fl.StringVar(&f.peers, "peers", "", "other systems beside us: storm, flink, jet, or several with commas; needs Java 17 and Maven")
	fl.DurationVar(&f.detect, "detect", 500*time.Millisecond, "how long a dead task of a peer goes unnoticed, as in a cluster; ours is found at once")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	fl.StringVar(&f.jsonFile, "json-file", "", "file for all figures as JSON, beside the printed report")
	fl.StringVar(&f.html, "html", "", "file for the report as a page")
	return c
}

func (f *compareSuite) prepare(r *runner) (err error) {
	if f.rate != "max" {
		if f.spec.Rate, err = strconv.ParseFloat(f.rate, 64); err != nil || f.spec.Rate <= 0 {
			return fmt.Errorf(`--rate %s: want a number of tuples a second above 0, or "max"`, f.rate)
		}
	}
	if f.spec.Fault, err = workloads.ParseFault(f.fault); err != nil {
		return fmt.Errorf("--fault: %w", err)
	}
	if f.repeat < 1 {
		return fmt.Errorf("--repeat %d: want 1 or more", f.repeat)
	}
	if f.spec.Warmup < 0 {
		return fmt.Errorf("--warmup %v: want 0 or more", f.spec.Warmup)
	}
	if !r.given("strategies") {
		f.strategies = strings.Join(f.spec.Contenders(), ",")
	}
	shown := newTicker(r.progress, f.spec)
	f.comparison = r.comparison(f.spec, shown, strings.Split(f.strategies, ",")...)
	f.comparison.Repeat, f.comparison.OnRun = f.repeat, shown.run
	if err := f.comparison.Check(); err != nil {
		return daemon.Usage(err)
	}
	page := func(w io.Writer) error { return f.report.WriteHTML(w) }
	if err := r.saveTo(output{"--json-file", f.jsonFile, f.encode}, output{"--html", f.html, page}); err != nil || f.peers == "" {
		return err
	}
	return f.addPeers(r, shown)
}

// addPeers builds the peers, and has each measured in each of its modes.
func (f *compareSuite) addPeers(r *runner, shown *ticker) error {
	for system := range strings.SplitSeq(f.peers, ",") {
		if err := checkPeer(&f.spec, system); err != nil {
			return err
		}
	}
	for system := range strings.SplitSeq(f.peers, ",") {
		if err := peers.Build(r.ctx, system, ""); err != nil {
			return err
		}
		for _, mode := range peerModes[system] {
			spec := peerSpec(&f.spec, system, mode)
			spec.Detect = f.detect
			f.comparison.Others = append(f.comparison.Others, func(ctx context.Context, repeat int) *report.Run {
				run := &report.Run{System: system, Name: mode, Repeat: repeat}
				if err := r.try(measurement{name: run.Key(), script: func(t *trial) { t.measurePeer(spec, run, shown) }}); err != nil {
					run.Error, run.Cut = err.Error(), ctx.Err() != nil
				}
				return run
			})
		}
	}
	return nil
}

// comparison returns one round of some strategies.
func (r *runner) comparison(s workloads.Spec, shown *ticker, strategies ...string) *workloads.Comparison {
	return &workloads.Comparison{
		Spec: s, Strategies: strategies, Repeat: 1, Measurer: []string{r.self, measureProgram}, Server: []string{r.self, natsProgram},
		OnStart: shown.start, OnSample: shown.sample, OnRun: func(*report.Run) {},
	}
}

func (f *compareSuite) measure(r *runner) error {
	f.report, _ = f.comparison.Run(r.ctx) // its errors are those of Check
	for _, run := range f.report.Runs {
		if run.Error != "" && !run.Cut {
			r.failed[run.Key()] = run.Error
		}
	}
	if f.html != "" {
		fmt.Fprintf(r.progress, "see %s\n", f.html)
	}
	return nil
}

func (f *compareSuite) encode(w io.Writer) error { return f.report.Encode(w) }
func (f *compareSuite) print(p *rig.Page)        { report.Print(p, f.report) }

// A ticker shows how a comparison goes: a line for each measurement, and on a terminal one that moves.
type ticker struct {
	out   io.Writer
	live  bool
	unit  string
	name  string
	total time.Duration
}

func newTicker(out io.Writer, s workloads.Spec) *ticker {
	t := &ticker{out: out, unit: "tuples", total: s.Duration}
	if w, err := workloads.WorkloadNamed(s.Workload); err == nil {
		t.unit = w.Unit
	}
	if file, ok := out.(*os.File); ok {
		t.live = term.IsTerminal(int(file.Fd()))
	}
	return t
}

// show replaces the line that moves.
func (t *ticker) show(format string, args ...any) {
	if t.live {
		fmt.Fprintf(t.out, "\r\x1b[K"+format, args...)
	}
}

func (t *ticker) start(name string, repeat int) {
	t.name = fmt.Sprintf("%s %d", name, repeat)
	t.show("%-24s preparing", t.name)
}

func (t *ticker) sample(at time.Duration, rate float64) {
	t.show("%-24s %4.1f of %v   %s %s/s", t.name, at.Seconds(), t.total, report.Count(rate), t.unit)
}

func (t *ticker) run(r *report.Run) {
	t.show("")
	what := fmt.Sprintf("%s %s/s", report.Count(r.Throughput), t.unit)
	if r.Error != "" {
		what = r.Error
	}
	if r.Recovery != nil && len(r.Recovery.Victims) > 0 {
		what += " · " + strings.Join(r.Recovery.Victims, ", ")
	}
	fmt.Fprintf(t.out, "%-24s %s\n", fmt.Sprintf("%s %d", r.Key(), r.Repeat), what)
}
