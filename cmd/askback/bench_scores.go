package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/report/scores"
)

// scoresFlags are the command line of bench scores.
type scoresFlags struct {
	only, peers    []string
	repeat         int
	duration       time.Duration
	quick, goOn    bool
	json           bool
	jsonFile, html string
}

func scoresCommand() *cobra.Command {
	var f scoresFlags
	c := &cobra.Command{
		Use:   "scores",
		Short: "Measure all that Askback is to reach, row by row",
		Long: `Scores measures each row of the table of what Askback is to reach: against plain programs, Storm and Flink, under
kills, with many tasks. It prints the median of all rounds, its spread, and whether it is enough:
"must" is the least that Askback is to reach, "goal" what it aims at.

In each round the measurements of a group of rows follow each other, and only they are compared, since the speed of a machine
changes from hour to hour. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

With --json-file the results are saved after every round, and --continue measures what they lack: rounds, or other rows.

The exit status is 1 if a measurement failed or the results could not be saved. A row that falls short does not change it.

Groups of rows: ` + strings.Join(scores.Groups, ", ") + `.`,
		Example: `  askback bench scores --json-file scores.json --html scores.html
  askback bench scores --json-file scores.json --html scores.html --continue    after an interruption
  askback bench scores --only word-count,relay --peers none --repeat 5
  askback bench scores --quick                                                  does everything work?`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.quick && !cmd.Flags().Changed("repeat") {
				f.repeat = 1
			}
			if f.quick && !cmd.Flags().Changed("duration") {
				f.duration = time.Second
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return f.run(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	fl := c.Flags()
	fl.SortFlags = false
	fl.StringSliceVar(&f.only, "only", nil, "the groups of rows to measure (default: all)")
	fl.StringSliceVar(&f.peers, "peers", peerSystems, `the peers to measure, or "none"; they need Java 17 and Maven`)
	fl.IntVar(&f.repeat, "repeat", 10, "how many rounds each row needs")
	fl.DurationVar(&f.duration, "duration", 3*time.Second, "how long each measurement takes, after its warm-up")
	fl.BoolVar(&f.quick, "quick", false, "one round of a second each, with little warm-up: to see that it works")
	fl.StringVar(&f.jsonFile, "json-file", "", "file for all figures as JSON, beside the printed table")
	fl.BoolVar(&f.goOn, "continue", false, "add to the results that --json-file has")
	fl.StringVar(&f.html, "html", "", "file for the table as a page")
	fl.BoolVar(&f.json, "json", false, "print all figures as JSON instead of the table")
	return c
}

func (f *scoresFlags) run(ctx context.Context, out, progress io.Writer) error {
	rows, err := scores.Choose(f.only)
	if err != nil {
		return usage(fmt.Errorf("--only: %w", err))
	}
	if err := f.check(); err != nil {
		return usage(err)
	}
	results, err := f.open()
	if err != nil {
		return err
	}
	if err := writable(f.jsonFile, f.html); err != nil {
		return err
	}
	m := &scorer{flags: f, results: results, rows: rows, progress: progress, inputs: map[string]string{}}
	defer m.clean()
	m.choosePeers(ctx)
	earlier := len(results.Runs)
	unsaved := m.measureAll(ctx) // the table is printed all the same
	if unsaved == nil {
		unsaved = f.save(results, rows)
	}
	rows = results.Measured(rows)
	if f.json {
		err = results.Encode(out)
	} else {
		err = results.WriteTable(out, rows)
	}
	switch {
	case unsaved != nil || err != nil:
		return errors.Join(unsaved, err)
	case ctx.Err() != nil:
		return fmt.Errorf("interrupted: %w", errIncomplete)
	case slices.ContainsFunc(results.Runs[earlier:], func(r *scores.Run) bool { return r.Error != "" }):
		return errIncomplete
	}
	return nil
}

func (f *scoresFlags) check() error {
	switch {
	case f.repeat < 1:
		return fmt.Errorf("--repeat %d: want 1 or more", f.repeat)
	case f.duration < 100*time.Millisecond:
		return fmt.Errorf("--duration %v: want 100ms or more", f.duration)
	case f.goOn && f.jsonFile == "":
		return errors.New("--continue: name the results to add to with --json-file")
	}
	if len(f.peers) == 1 && f.peers[0] == "none" {
		f.peers = nil
	}
	for _, p := range f.peers {
		if !slices.Contains(peerSystems, p) {
			return fmt.Errorf(`--peers %s: there are storm, flink and jet, or "none" alone`, p)
		}
	}
	return nil
}

// open returns the results to add to: new ones, or those of the file with --continue.
func (f *scoresFlags) open() (*scores.Results, error) {
	machine := bench.Machine()
	fresh := &scores.Results{Format: scores.Format, Machine: machine, Quick: f.quick}
	if f.jsonFile == "" {
		return fresh, nil
	}
	file, err := os.Open(f.jsonFile)
	if errors.Is(err, os.ErrNotExist) {
		return fresh, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() == 0 {
		return fresh, err
	}
	if !f.goOn {
		return nil, usage(fmt.Errorf("%s has results already: add to them with --continue, or remove it", f.jsonFile))
	}
	old, err := scores.Decode(file)
	if err == nil {
		err = old.Fits(machine, f.quick)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.jsonFile, err)
	}
	return old, nil
}

// save writes the files, each by a new one that takes its place, so that an interruption loses nothing.
func (f *scoresFlags) save(r *scores.Results, rows []*scores.Row) error {
	replace := func(name string, write func(io.Writer) error) error {
		if name == "" {
			return nil
		}
		if err := save(name+".new", write); err != nil {
			_ = os.Remove(name + ".new")
			return err
		}
		return os.Rename(name+".new", name)
	}
	return errors.Join(replace(f.jsonFile, r.Encode), replace(f.html, func(w io.Writer) error { return r.WriteHTML(w, r.Measured(rows)) }))
}

// A scorer makes the measurements.
type scorer struct {
	flags    *scoresFlags
	results  *scores.Results
	rows     []*scores.Row
	progress io.Writer
	inputs   map[string]string // files that peers and workers read, by workload

	planned, taken time.Duration // of the measurements so far: how long they should take, and did
}

// choosePeers builds the peers, and has those left out that are not wanted or cannot run.
func (m *scorer) choosePeers(ctx context.Context) {
	for _, system := range peerSystems {
		var needed []*scores.Measurement
		for _, o := range m.results.Missing(m.rows, m.flags.repeat) {
			if o.System == system {
				needed = append(needed, o)
			}
		}
		if len(needed) == 0 {
			continue
		}
		why := "it is not among --peers"
		if slices.Contains(m.flags.peers, system) {
			_, err := peers.FindJava()
			if err == nil {
				err = peers.Build(ctx, system, "")
			}
			if err == nil {
				continue
			}
			why = err.Error()
			fmt.Fprintf(m.progress, "%s is left out: %s\n", system, why)
		}
		for _, o := range needed {
			m.results.Skip(o.Name, why)
		}
	}
}

// measureAll makes rounds until each row has enough of them. A measurement that fails is not tried again.
func (m *scorer) measureAll(ctx context.Context) error {
	for range m.flags.repeat {
		for _, group := range scores.Groups {
			if err := m.round(ctx, m.results.Missing(m.of(group), m.flags.repeat)); err != nil {
				return err
			}
			if ctx.Err() != nil {
				return nil
			}
		}
	}
	return nil
}

func (m *scorer) of(group string) []*scores.Row {
	return slices.DeleteFunc(slices.Clone(m.rows), func(r *scores.Row) bool { return r.Group != group })
}

func (m *scorer) round(ctx context.Context, all []*scores.Measurement) error {
	if len(all) == 0 {
		return nil
	}
	round := m.results.NextRound()
	speeds := map[string]float64{}
	left := m.left()
	for _, o := range all {
		began := time.Now()
		before, known := bench.Elsewhere()
		run := m.measure(ctx, o, round, speeds[o.Of]*o.Share)
		if ctx.Err() != nil {
			fmt.Fprintln(m.progress, "interrupted")
			return nil
		}
		left -= m.cost(o)
		m.planned, m.taken = m.planned+m.cost(o), m.taken+time.Since(began)
		run.Repeat, run.Series = round, nil
		if run.Error == "" {
			run.Error = wrong(o, run)
		}
		speeds[o.Name] = run.Throughput
		what := report.Count(run.Throughput) + "/s"
		if run.Cores != nil {
			what += ", " + run.Cores.String()
		}
		if run.Error != "" {
			m.results.Skip(o.Name, run.Error)
			what = run.Error
		}
		made := &scores.Run{Measurement: o.Name, Round: round, Made: time.Now().Round(time.Second), Commit: bench.Commit(), Run: run}
		if after, _ := bench.Elsewhere(); known && o.System != scores.Cluster { // its workers are not children of this process
			made.Others = float64(after-before) / float64(time.Since(began))
		}
		m.results.Runs = append(m.results.Runs, made)
		pace := float64(m.taken) / float64(m.planned)
		fmt.Fprintf(m.progress, "%-32s %-12s %v left\n", o.Name, what, time.Duration(pace*float64(left)).Round(time.Second))
	}
	return m.flags.save(m.results, m.rows)
}

// wrong returns why a run does not count, although it ended; "": it counts.
func wrong(o *scores.Measurement, run *report.Run) string {
	switch out := run.Outcome; {
	case run.Throughput == 0 && o.Workload != scores.Light:
		return "no results"
	case out != nil && o.Strategy != "none" && out.Lost+out.Duplicated > 0:
		return fmt.Sprintf("%d results were lost and %d counted twice", out.Lost, out.Duplicated)
	case len(run.Recoveries) < min(o.Kills, 3):
		return fmt.Sprintf("of the killed tasks %d caught up", len(run.Recoveries))
	}
	return ""
}

// left returns how long all measurements that are missing should take.
func (m *scorer) left() (all time.Duration) {
	for _, group := range scores.Groups {
		for wanted := 1; wanted <= m.flags.repeat; wanted++ {
			for _, o := range m.results.Missing(m.of(group), wanted) {
				all += m.cost(o)
			}
		}
	}
	return all
}

// cost returns about how long a measurement takes in all.
func (m *scorer) cost(o *scores.Measurement) time.Duration {
	warmup, duration := m.times(o)
	return warmup + duration + around[o.System]
}

// around is how long a system takes to start and to end.
var around = map[string]time.Duration{"": 2 * time.Second, scores.Cluster: 8 * time.Second, scores.Storm: 9 * time.Second, scores.Flink: 6 * time.Second}

// times returns how long a measurement warms up, and how long it takes then.
func (m *scorer) times(o *scores.Measurement) (warmup, duration time.Duration) {
	warmup, duration = max(time.Second, o.Warmup), max(m.flags.duration, o.Duration)
	if o.Peer() {
		warmup = peerWarmup[o.System]
	}
	if m.flags.quick {
		return warmup / 4, max(m.flags.duration, o.Duration/4)
	}
	return warmup, duration
}

// measure makes one measurement. Errors are in the run.
func (m *scorer) measure(ctx context.Context, o *scores.Measurement, round int, rate float64) *report.Run {
	s := bench.Spec{Workload: o.Workload, Parallel: cmp.Or(o.Parallel, 2), Hops: 4, Seed: uint64(round), Rate: max(rate, o.Rate), Kills: o.Kills}
	s.Warmup, s.Duration = m.times(o)
	if o.Of != "" && rate == 0 {
		return &report.Run{Error: "it needs the speed of " + o.Of}
	}
	shown := newTicker(m.progress, o.Workload, s.Duration)
	if shown.live {
		defer fmt.Fprint(m.progress, "\r\x1b[K")
	}
	var run *report.Run
	var err error
	switch {
	case o.Peer():
		var input string
		if input, err = m.input(&s); err != nil {
			break
		}
		r := &rival{system: o.System, mode: o.Mode, progress: shown, spec: peerSpec(&s, o.System, o.Mode, input)}
		r.spec.Warmup, r.spec.CopyObjects = s.Warmup, o.Copies
		run = r.measure(ctx, round)
	case o.System == scores.Cluster:
		var input string
		if input, err = m.input(&s); err == nil {
			shown.start(o.Name, round)
			run, err = measureWorkers(ctx, o, s, input, shown.sample)
		}
	default:
		run, err = measureOurs(ctx, s, o.Strategy, shown)
	}
	if err != nil {
		return &report.Run{System: "askback", Name: o.Strategy, Error: err.Error()}
	}
	return run
}

func measureOurs(ctx context.Context, s bench.Spec, strategy string, shown *ticker) (*report.Run, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &bench.Comparison{
		Spec: s, Strategies: []string{strategy}, Repeat: 1, Measurer: []string{self, "bench-measure"}, Server: []string{self, "bench-nats"},
		OnStart: shown.start, OnSample: shown.sample, OnRun: func(*report.Run) {},
	}
	r, err := c.Run(ctx)
	if err != nil {
		return nil, err
	}
	return r.Runs[0], nil
}

// input returns the file that a peer or a worker reads for a workload, which all of a kind share.
func (m *scorer) input(s *bench.Spec) (name string, err error) {
	kind, _, _ := strings.Cut(s.Workload, "-")
	if kind != "wordcount" && kind != "nexmark" || m.inputs[kind] != "" {
		return m.inputs[kind], nil
	}
	if name, err = inputFile(s); err != nil {
		return "", err
	}
	m.inputs[kind] = name
	return name, os.Chmod(name, 0o644) // workers may be of another user
}

func (m *scorer) clean() {
	for _, name := range m.inputs {
		_ = os.Remove(name)
	}
}
