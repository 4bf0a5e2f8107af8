package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint"
)

// choiceFlags are the user's word on state that a program cannot simply go on with.
type choiceFlags struct{ drop, keep, rename, again []string }

func (c *choiceFlags) bind(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&c.drop, "drop-state", nil, "give up the state of a step, or one field of it: `STEP[.Field]`; repeatable")
	flags.StringArrayVar(&c.keep, "keep-state", nil, "keep the state of a `STEP` that has another key function, grouping or aggregation; repeatable")
	flags.StringArrayVar(&c.rename, "rename-state", nil, "give the state of a step to one of another name: `OLD=NEW`; repeatable")
	flags.StringArrayVar(&c.again, "write-again", nil, "let this `SINK` go on although its output is not as the state left it; repeatable")
}

func (c *choiceFlags) parse() (savepoint.Choices, error) {
	all, err := savepoint.ParseChoices(c.drop, c.rename, c.again)
	all.Keep = c.keep
	return all, err
}

// upgrading is one call of the command upgrade.
type upgrading struct {
	clientFlags
	choices           choiceFlags
	program           client.Submission
	secrets, parallel []string
	dryRun            bool
}

func upgradeCommand() *cobra.Command {
	p := &upgrading{}
	cmd := &cobra.Command{
		Use: "upgrade NAME PROGRAM", Short: "Move a running topology and its state to another program", GroupID: groupTopologies,
		Long: `Upgrade compares PROGRAM with the state of the running topology, step by step and by name, and prints the plan of changes.
Steps may be added, removed and changed. The state of a removed step stays dormant, unless --drop-state or --rename-state names it.

Then new workers load the state while the old ones work, so the cluster needs memory for both. After a short pause the new ones
take over. If they fail before any of their output is committed, the old program goes on by itself. "askback rollback" returns to it later.

PROGRAM gets the arguments that the topology has, unless -- is given: then those after it. It keeps the secrets that
are not given again. Steps keep the numbers of tasks that "askback rebalance" has given them.`,
		Example: `  askback upgrade wordcount ./wordcount --dry-run
  askback upgrade wordcount ./wordcount --rename-state count=words --drop-state top`,
		Args: func(cmd *cobra.Command, args []string) error {
			if n := cmd.ArgsLenAtDash(); n >= 0 {
				p.program.Args, args = args[n:], args[:n]
			}
			if err := exactly(2)(cmd, args); err != nil {
				return err
			}
			return topologyName(args[0])
		},
		RunE:              p.run,
		ValidArgsFunction: p.nameThenFile,
	}
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "print the plan of changes, and change nothing")
	p.choices.bind(cmd)
	cmd.Flags().StringArrayVar(&p.parallel, "parallel", nil, "how many tasks a step is to have, `STEP=N`; repeatable")
	bindSecrets(cmd, &p.secrets, &p.program)
	p.bind(cmd)
	return cmd
}

func (p *upgrading) run(cmd *cobra.Command, args []string) error {
	choices, err := p.choices.parse()
	if err != nil {
		return usage(err)
	}
	parallel, err := parseParallel(p.parallel)
	if err != nil {
		return usage(err)
	}
	if p.program.Secrets, err = secretFiles(p.secrets); err != nil {
		return usage(err)
	}
	return p.connected(cmd, func(s *session) error {
		ctx := cmd.Context()
		p.program.Name, p.program.Path, p.program.Progress = args[0], args[1], moving(s.err, "uploaded")
		p.program.Tell = s.tell
		if cmd.ArgsLenAtDash() < 0 {
			d, err := s.Describe(ctx, args[0])
			if err != nil {
				return err
			}
			if p.program.Args = d.Record.Args; len(p.program.Args) > 0 {
				fmt.Fprintln(s.err, printable("it keeps its arguments: "+strings.Join(p.program.Args, " ")))
			}
		}
		m, err := s.PlanUpgrade(ctx, p.program, choices, parallel)
		if err != nil {
			return err
		}
		for _, step := range slices.Sorted(maps.Keys(m.Tasks)) {
			if parallel[step] == 0 {
				fmt.Fprintln(s.err, printable(fmt.Sprintf("%s keeps the %s that it was given in the cluster", step, numeral.Plural(m.Tasks[step], "task"))))
			}
		}
		switch {
		case m.Blind != nil && p.dryRun:
			return fmt.Errorf("the state cannot be compared, and only a program with the same plan can take over: %w", m.Blind)
		case m.Blind != nil:
			fmt.Fprintln(s.err, "the state cannot be moved now: the program goes on from the log, if it has the same plan")
		case !s.json:
			fmt.Fprint(s.out, m.Changes)
		}
		if p.dryRun {
			if d, err := s.Describe(ctx, args[0]); err == nil && (d.Record.Parked != "" || len(d.Problems) > 0) {
				fmt.Fprintln(s.err, "tuples that wait for a step in trouble are compared only by the upgrade itself, which changes nothing if it refuses them")
			}
		}
		if p.dryRun || m.Err() != nil {
			return s.planned(m)
		}
		done, err := s.Move(ctx, m, s.doing)
		if err != nil {
			return err
		}
		return s.moved(m.Changes, done)
	})
}

// planned ends a command that has printed a plan of changes, and does not carry it out.
func (s *session) planned(m *client.Move) error {
	return cmp.Or(s.print(view.OfChanges(m.Changes), func() {}), m.Err())
}

// moved prints that another program has the state.
func (s *session) moved(changes savepoint.Changes, done *client.Outcome) error {
	v := view.OfChanges(changes)
	view.WriteWarnings(s.err, done.Record)
	v.Handover, v.Topology = view.OfResult(&done.HandoverResult), view.OfRecord(done.Record)
	return s.print(v, func() {
		if (changes == nil || done.Parked != "") && done.Detail != "" {
			s.say("%s", done.Detail)
		}
		back := ""
		if done.Record.Previous != nil {
			back = fmt.Sprintf("; \"askback rollback %s\" returns to the one before", v.Topology.Name)
		}
		s.say("%s has program %.12s%s%s", v.Topology.Name, v.Topology.Program.SHA256, after(done.Pause), back)
	})
}

func rollbackCommand() *cobra.Command {
	var flags choiceFlags
	var choices savepoint.Choices
	o := &oneTopology{
		use: "rollback NAME", short: "Return to the program before the last upgrade, with the present state",
		long: `Rollback is an upgrade to the program that the topology had before its last one, with that program's
arguments and numbers of tasks. To keep the present numbers, give that program to "askback upgrade" instead.
It keeps the present secrets.
The state is that of now: nothing is computed again, and no output is taken back. State that the earlier program has no step for
stays dormant, unless --drop-state names it. There is one step back: after it, "askback upgrade" names a program.

A rollback that is refused changes nothing. To see the plan of changes first, give the earlier program to "askback upgrade --dry-run",
with the renames of the last upgrade reversed.`,
		example: `  askback rollback wordcount
  askback rollback wordcount --drop-state top`,
		flags: flags.bind,
	}
	o.check = func([]string) (err error) {
		choices, err = flags.parse()
		return err
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		done, err := s.Rollback(ctx, args[0], choices, s.doing)
		if err != nil {
			return err
		}
		return s.moved(nil, done)
	}
	return o.command()
}

// writeHandovers prints the programs that a topology has had, its rescales and its savepoints.
func writeHandovers(s *session, r *cluster.Record) {
	if r.Previous != nil {
		s.say("a rollback returns to program %.12s", r.Previous.Artefact.SHA256)
	}
	if r.Point != nil {
		s.say("a restore goes on from %v", r.Point)
	}
	var rows [][]string
	for _, h := range r.Ended() {
		pause, note := "", h.Detail
		if h.Pause > 0 {
			pause = exactSpan(h.Pause)
		}
		if h.Failed != "" {
			note = "FAILED: " + h.Failed
		}
		rows = append(rows, []string{h.At.Local().Format(time.DateTime), string(h.Kind), fmt.Sprintf("%.12s", h.Program), pause, h.By, note})
	}
	s.section([]string{"WHEN", "WHAT", "PROGRAM", "PAUSE", "BY", ""}, rows)
}

// doing prints the stage of a handover.
func (s *session) doing(stage string) { fmt.Fprintln(s.err, printable(stage+" …")) }

// after ends a sentence with the pause of a handover, if it had one.
func after(pause time.Duration) string {
	if pause <= 0 {
		return ""
	}
	return ", after " + pauseText(pause)
}

func pauseText(pause time.Duration) string { return "a pause of " + exactSpan(pause) }

// exactSpan writes a short duration to the millisecond.
func exactSpan(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", max(1, d.Milliseconds()))
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
