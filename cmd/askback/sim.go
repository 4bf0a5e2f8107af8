package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/sim"
	"github.com/askback/askback/strategy"
)

// simFlags are the command line of sim.
type simFlags struct {
	sweepFlags
	shape, form, strategy string
	files, standbys       bool
}

func simCommand() *cobra.Command {
	var f simFlags
	c := &cobra.Command{
		Use:   "sim",
		Short: "Look for schedules of faults that break a guarantee",
		Long: fmt.Sprintf(`Sim runs whole topologies in simulated time, on a simulated network and log, with the tasks, the recovery
protocol and the log writer of production. Each seed stands for one scenario: a shape of topology, settings, and
faults (tasks crash, alone, in pairs, or while they are restored; paused ones come back; messages are lost, doubled,
reordered, damaged or late; the power fails and the log loses its newest records; …) at random moments. When the
faults have ended the topology must come to its end, and each operator's state and output must be what a plain fold
of its input gives, every tuple once.

A shape is run in several forms (--form): its operators read and emit rows, or it is written with package stream, and
its steps are fused where that is possible (fused), each kept apart (isolated), or some of them (mixed), with further
steps between that are drawn from the seed. Tuples that operators cannot process are tried again, dropped or become
dead letters, and the counts must be exact.

Shapes: %s.

A violation is printed with the last events before it, and as the smallest scenario that shows it too.
The exit status is 1 if there was one. A task that refuses to go on after its log has lost what it had acknowledged
as safe is counted as refused, which is right.

A harness proves nothing until it catches planted bugs: --bug breaks one rule of the protocol, to see it caught.`, shapeNames()),
		Example: `  askback sim                                 a thousand schedules of everything
  askback sim --first 5000 --seeds 100000 --parallel 2
  askback sim --shape diamond --faults crash,drop
  askback sim --shape long_chain --form fused
  askback sim --standbys                      with state in files, and standbys
  askback sim --bug early_release             see it caught
  askback sim --first 4711 --seeds 1          one schedule again
  askback sim --scenario '{"seed":4711,…}'    a scenario that was printed
  askback sim --list                          shapes, faults and bugs
  askback sim cluster                         schedules of a cluster's control plane`,
		Args: cobra.NoArgs,
		RunE: f.run,
	}
	c.AddCommand(simClusterCommand())
	f.declare(c, "shapes, faults and bugs")
	fl := c.Flags()
	fl.StringVar(&f.shape, "shape", "", "only this shape of topology (default: each seed chooses)")
	fl.StringVar(&f.form, "form", "", "only this form: rows, fused, isolated, mixed (default: each seed chooses)")
	fl.StringVar(&f.strategy, "strategy", "", "only this strategy: "+strings.Join(strategy.Names(), ", ")+" (default: each seed chooses)")
	fl.BoolVar(&f.files, "files", false, "keep keyed state in files, as large state is kept")
	fl.BoolVar(&f.standbys, "standbys", false, "as --files, and tasks have standbys; only under backtrack and ack")
	return c
}

func (f *simFlags) run(cmd *cobra.Command, _ []string) error {
	if f.list {
		return listFaults(cmd.OutOrStdout(), shapesAndForms(), sim.AllFaults, sim.Bugs)
	}
	return simulator[sim.Scenario, *sim.Result, *sim.Report]{
		parse: sim.ParseScenario, choose: f.choose, sweep: sim.Sweep, shrink: sim.Shrink,
		outcome:  func(r *sim.Result) (sim.Scenario, string) { return r.Scenario, r.Invariant },
		failures: func(r *sim.Report) []*sim.Result { return r.Failures },
		summary:  simSummary,
	}.run(cmd, &f.sweepFlags)
}

// choose returns the function that makes a scenario of a seed.
func (f *simFlags) choose() (func(seed uint64) sim.Scenario, error) {
	faults, err := sim.ParseFaults(f.faults)
	if err != nil {
		return nil, err
	}
	if _, err := sim.ShapeNamed(f.shape); f.shape != "" && err != nil {
		return nil, fmt.Errorf("%w; --list shows them", err)
	}
	form, err := sim.FormNamed(f.form)
	if f.form != "" && err != nil {
		return nil, err
	}
	if err := checkBug(f.bug, sim.Bugs); err != nil {
		return nil, err
	}
	if f.standbys && f.strategy != "" && f.strategy != "backtrack" && f.strategy != "ack" {
		return nil, fmt.Errorf("--standbys needs the strategy backtrack or ack, not %q", f.strategy)
	}
	return func(seed uint64) sim.Scenario {
		s := sim.ScenarioOf(seed)
		if f.strategy != "" {
			s = s.Under(f.strategy)
		}
		if f.form != "" {
			s = s.In(form)
		}
		if f.shape != "" {
			s = s.Of(f.shape)
		}
		if f.strategy != "" {
			s.Strategy = f.strategy
		}
		switch s = s.Chosen(); {
		case f.standbys:
			s = s.WithStandbys()
		case f.files:
			s = s.WithFiles()
		}
		if f.faults != "" {
			s.Faults = faults
		}
		s.Bug = sim.Bug(f.bug)
		return s
	}, nil
}

func simSummary(report *sim.Report, took time.Duration) string {
	t := &report.Total
	verdict := "no guarantee was violated"
	if t.Violations > 0 {
		verdict = fmt.Sprintf("%d schedules violated a guarantee", t.Violations)
	}
	return fmt.Sprintf("%v%d schedules, %.1f s; %d steps, %.0f s of simulated time: %s\n",
		report, t.Schedules, took.Seconds(), t.Steps, float64(t.Time)/1000, verdict)
}

// shapeNames lists the shapes, in lines of a help text.
func shapeNames() string {
	var b strings.Builder
	width := len("Shapes: ")
	for i, s := range sim.Shapes {
		switch {
		case i == 0:
		case width+2+len(s.Name) > 110:
			b.WriteString(",\n")
			width = 0
		default:
			b.WriteString(", ")
			width += 2
		}
		b.WriteString(s.Name)
		width += len(s.Name)
	}
	return b.String()
}

// shapesAndForms is the head of what --list shows.
func shapesAndForms() string {
	var b strings.Builder
	b.WriteString("Shapes:\n")
	for _, s := range sim.Shapes {
		fmt.Fprintf(&b, "  %-18s %s\n", s.Name, s.About)
	}
	b.WriteString("Forms:\n  rows fused isolated mixed (not rows, of a shape that is typed only)\n")
	return b.String()
}
