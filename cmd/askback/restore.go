package main

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint"
)

func restoreCommand() *cobra.Command {
	p := &upgrading{}
	cmd := &cobra.Command{
		Use: "restore NAME [PROGRAM]", Short: "Go on from the restore point, when the log cannot be replayed", GroupID: groupTopologies,
		Long: `Each topology keeps a recent savepoint by itself, its restore point. Restore gives up the log, and goes on from there.
It is the way out when the input or the program that a replay needs is gone. The result is not exactly once: sinks write again
what they have written since, and sources pass over the input that is gone. It prints both before it takes effect;
--dry-run stops there.

PROGRAM may have any graph, and gets arguments and secrets as in "askback upgrade". Without it the topology keeps its program.
If the new workers refuse the state, or fail before their first output, the topology and its restore point stay as they were.`,
		Example: `  askback restore wordcount --dry-run
  askback restore wordcount ./wordcount`,
		Args: func(cmd *cobra.Command, args []string) error {
			if n := cmd.ArgsLenAtDash(); n >= 0 {
				p.program.Args, args = args[n:], args[:n]
			}
			if len(args) == 2 {
				p.program.Path, args = args[1], args[:1]
			}
			if err := exactly(1)(cmd, args); err != nil {
				return err
			}
			if p.program.Path == "" && (cmd.ArgsLenAtDash() >= 0 || len(p.secrets) > 0) {
				return usage(errors.New("arguments and secrets are for a PROGRAM: name one, or leave them out"))
			}
			return topologyName(args[0])
		},
		RunE:              p.restore,
		ValidArgsFunction: p.nameThenFile,
	}
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "print which input is lost and which output comes again, and change nothing")
	p.choices.bind(cmd)
	bindSecrets(cmd, &p.secrets, &p.program)
	p.bind(cmd)
	return cmd
}

func (p *upgrading) restore(cmd *cobra.Command, args []string) error {
	choices, err := p.choices.parse()
	if err == nil {
		p.program.Secrets, err = secretFiles(p.secrets)
	}
	if err != nil {
		return usage(err)
	}
	return p.connected(cmd, func(s *session) error {
		d, err := s.Describe(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		p.program.Tell = s.tell
		if p.program.Progress = moving(s.err, "uploaded"); cmd.ArgsLenAtDash() < 0 {
			p.program.Args = d.Record.Args
		}
		// The topology may go on between the dry run and the restore, which then has more to tell.
		to, told := s.out, map[string]bool{}
		if s.json {
			to = s.err
		}
		tell := func(o *client.Outcome) {
			lines := o.Findings
			if point := o.Record.Point; point != nil {
				lines = append([]string{fmt.Sprintf("from %v: %s", point, savepoint.Repeats)}, lines...)
			}
			for _, text := range lines {
				if !told[text] {
					_, err := fmt.Fprintln(to, printable(text))
					told[text], s.failed = true, cmp.Or(s.failed, err)
				}
			}
		}
		done, err := s.Restore(cmd.Context(), &d.Record, p.program, choices, func(dry *client.Outcome) bool {
			tell(dry)
			return !p.dryRun && s.failed == nil
		}, s.doing)
		if err = cmp.Or(err, s.failed); err != nil {
			return err
		}
		return s.print(&view.Restore{Handover: view.OfResult(&done.HandoverResult), Findings: done.Findings}, func() {
			tell(done)
			s.say("%s", done.Detail)
			if p.dryRun {
				s.say("nothing has changed")
			} else {
				s.say("%s goes on from its restore point, with program %.12s", args[0], done.Program)
			}
		})
	})
}
