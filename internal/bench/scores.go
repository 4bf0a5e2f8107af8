package bench

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/report"
)

// A scoresSuite is askback bench scores.
type scoresSuite struct {
	Scores
	peers          []string
	repeat         int
	duration       time.Duration
	goOn           bool
	jsonFile, html string

	planned, taken time.Duration // of the measurements so far: how long they should take, and did
}

func (f *scoresSuite) command(r *runner) *cobra.Command {
	c := &cobra.Command{
		Use:   "scores",
		Short: "Measure throughput, latency and recovery, beside Storm, Flink and Jet",
		Long: `Scores measures Askback against plain programs, Storm, Flink and Jet, under kills, and with many tasks. It prints the
median of all rounds, and their range.

In each round the measurements of a group of rows follow each other, and only they are compared, since the speed of a machine
changes from hour to hour. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

With --json-file the results are saved after every round, and --continue measures what they lack: rounds, or other rows.

The exit status is 1 if a measurement failed or the results could not be saved.

Groups of rows: ` + strings.Join(scoreGroups, ", ") + `.`,
		Example: `  askback bench scores --json-file scores.json --html scores.html
  askback bench scores --json-file scores.json --html scores.html --continue    after an interruption
  askback bench scores --only word-count,relay --peers none --repeat 5
  askback bench scores --quick                                                  does everything work?`,
	}
	fl := c.Flags()
	fl.StringSliceVar(&f.only, "only", nil, "the groups of rows to measure (default: all)")
	fl.StringSliceVar(&f.peers, "peers", peerSystems, `the peers to measure, or "none"; they need Java 17 and Maven`)
	fl.IntVar(&f.repeat, "repeat", 10, "how many rounds each row needs")
	fl.DurationVar(&f.duration, "duration", 3*time.Second, "how long each measurement takes, after its warm-up")
	fl.BoolVar(&f.Quick, "quick", false, "one round of a second each, with little warm-up: to see that it works")
	fl.StringVar(&f.jsonFile, "json-file", "", "file for all figures as JSON, beside the printed table")
	fl.BoolVar(&f.goOn, "continue", false, "add to the results that --json-file has")
	fl.StringVar(&f.html, "html", "", "file for the table as a page")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	return c
}

func (f *scoresSuite) prepare(r *runner) error {
	if f.Quick && !r.given("repeat") {
		f.repeat = 1
	}
	if f.Quick && !r.given("duration") {
		f.duration = time.Second
	}
	f.Format, f.Machine = scoresFormat, workloads.Machine()
	data, err := earlier(f.jsonFile)
	if err := cmp.Or(
		among("--only", f.only, scoreGroups), among("--peers", unlessNone(f.peers), peerSystems),
		atLeast("--repeat", f.repeat, 1), atLeast("--duration", f.duration, 100*time.Millisecond),
		require(!f.goOn || f.jsonFile != "", "--continue: name the results to add to with --json-file"),
		require(f.goOn || len(data) == 0, "%s has results already: add to them with --continue, or remove it", f.jsonFile),
		err,
	); err != nil {
		return err
	}
	if len(data) > 0 {
		if err := f.resume(data); err != nil {
			return fmt.Errorf("%s: %w", f.jsonFile, err)
		}
	}
	return r.saveTo(output{"--json-file", f.jsonFile, f.encode}, output{"--html", f.html, f.writeHTML})
}

// measure gives each group its turn, as a round of its own, until each row has enough rounds.
func (f *scoresSuite) measure(r *runner) error {
	f.choosePeers(r)
	return r.rounds(f.repeat*len(scoreGroups), func(turn int) (all []measurement) {
		round, left := f.nextRound(), f.left()
		for _, l := range f.missing(scoreGroups[(turn-1)%len(scoreGroups)], f.repeat) {
			left -= f.cost(l)
			all = append(all, f.measurement(r, l, round, left))
		}
		return all
	})
}

// choosePeers builds the peers that are needed, and skips those that are not wanted or cannot run.
func (f *scoresSuite) choosePeers(r *runner) {
	for _, system := range peerSystems {
		build := sync.OnceValue(func() error {
			if !slices.Contains(f.peers, system) {
				return errors.New("it is not among --peers")
			}
			_, err := peers.FindJava()
			if err == nil {
				err = peers.Build(r.ctx, system, "")
			}
			if err != nil {
				fmt.Fprintf(r.progress, "%s is left out: %v\n", system, err)
			}
			return err
		})
		for _, l := range f.missing("", f.repeat) {
			if l.System == system && build() != nil {
				f.skip(l.Name, build())
			}
		}
	}
}

// measurement measures a load, after which so much of the planned time is left.
func (f *scoresSuite) measurement(r *runner, l *load, round int, left time.Duration) measurement {
	run := &report.Run{System: "askback", Name: l.Strategy}
	began, before, known := time.Now(), time.Duration(0), false
	script := func(t *trial) {
		began = t.began
		before, known = workloads.Elsewhere()
		f.take(t, l, round, run)
	}
	return measurement{name: l.Name, script: script, ended: func(err error) error {
		run.Repeat, run.Series = round, nil
		made := &scoredRun{Measurement: l.Name, Round: round, Made: time.Now().Round(time.Second), Commit: workloads.Commit(), Run: run}
		if after, _ := workloads.Elsewhere(); known && l.Workers == 0 { // workers are not children of this process
			made.Others = float64(after-before) / float64(time.Since(began))
		}
		if f.Runs = append(f.Runs, made); err != nil {
			run.Error = err.Error()
			f.skip(l.Name, err)
			return err
		}
		what := report.Count(run.Throughput) + "/s"
		if run.Cores != nil {
			what += ", " + run.Cores.String()
		}
		f.planned, f.taken = f.planned+f.cost(l), f.taken+time.Since(began)
		pace := float64(f.taken) / float64(f.planned)
		fmt.Fprintf(r.progress, "%-32s %-12s %v left\n", l.Name, what, time.Duration(pace*float64(left)).Round(time.Second))
		return nil
	}}
}

// take fills in the figures of a run, and fails if it does not count.
func (f *scoresSuite) take(t *trial, l *load, round int, run *report.Run) {
	share := l.Share * f.figures()[figure{l.Of, ""}][round]
	t.expect(l.Of == "" || share > 0, "it needs the speed of %s", l.Of)
	s := workloads.Spec{Workload: l.Workload, Parallel: cmp.Or(l.Parallel, 2), Hops: 4, Seed: uint64(round), Rate: max(share, l.Rate), Kills: l.Kills}
	s.Warmup, s.Duration = f.times(l)
	shown := newTicker(t.progress, s)
	defer shown.show("")
	switch run.Repeat = round; {
	case l.System != "":
		spec := peerSpec(&s, l.System, l.Mode)
		spec.Warmup, spec.CopyObjects, run.System, run.Name = s.Warmup, l.Copies, l.System, l.Mode
		t.measurePeer(spec, run, shown)
	case l.Workers > 0:
		t.measureWorkers(l, s, run, shown)
	default:
		got, err := t.comparison(s, shown, l.Strategy).Run(t.ctx)
		t.check(err)
		*run = *got.Runs[0]
	}
	t.expect(run.Error == "", "%s", run.Error)
	t.expect(run.Throughput > 0 || l.Workload == light, "no results")
	if out := run.Outcome; out != nil && l.Strategy != "none" {
		t.expect(out.Lost+out.Duplicated <= 0, "%d results were lost and %d counted twice", out.Lost, out.Duplicated)
	}
	t.expect(len(run.Recoveries) >= min(l.Kills, 3), "of the killed tasks %d caught up", len(run.Recoveries))
}

// left returns how long all measurements that are missing should take.
func (f *scoresSuite) left() (all time.Duration) {
	for _, group := range scoreGroups {
		lacks := f.lacks(group, f.repeat)
		for _, l := range loads {
			all += time.Duration(lacks[l.Name]) * f.cost(l)
		}
	}
	return all
}

// cost returns about how long a measurement takes, with the start and the end of its system.
func (f *scoresSuite) cost(l *load) time.Duration {
	warmup, duration := f.times(l)
	if l.System != "" || l.Workers > 0 {
		return warmup + duration + 7*time.Second
	}
	return warmup + duration + 2*time.Second
}

// times returns how long a measurement warms up, and how long it takes then.
func (f *scoresSuite) times(l *load) (warmup, duration time.Duration) {
	if warmup = max(time.Second, l.Warmup, peerWarmup[l.System]); f.Quick {
		return warmup / 4, max(f.duration, l.Duration/4)
	}
	return warmup, max(f.duration, l.Duration)
}
