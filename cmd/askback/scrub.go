package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/jobdir"
)

const scrubHelp = `A key that a job has deleted from its state stays in older snapshots, restore points and files.
Scrub removes those: the job writes the state that it has now, goes on from that, and the rest is deleted.
No input is lost, and no output repeats. The restore point is then the moment of the scrub.

On a cluster it is an upgrade to the same program, so it needs room for a second set of workers, and the role operate.
The earlier files are gone some seconds after the command has ended. With --dir and no NAME it asks the program that
runs by itself with that --dir. That reads no input until it has loaded its state again, and the files are gone when the
command ends. Ctrl-C does not end a scrub.

Savepoint files, backups, the input and the output stay as they are. "Erasing a key" in docs/lifecycle.md has the rest.`

func scrubCommand() *cobra.Command {
	var c clientFlags
	var dir string
	cmd := &cobra.Command{
		Use: "scrub NAME", Short: "Remove what is left of deleted keys from a topology's stores", Long: scrubHelp,
		GroupID: groupTopologies,
		Example: `  askback scrub wordcount
  askback scrub --dir store`,
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return c.completing(cmd, topologies)
		},
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("dir") {
			if dir == "" || len(args) > 0 {
				return usage(errors.New("--dir takes a directory, and no NAME"))
			}
			return nil
		}
		if err := exactly(1)(cmd, args); err != nil {
			return err
		}
		return topologyName(args[0])
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if dir != "" {
			return scrubDir(cmd.Context(), c.offline(cmd), dir)
		}
		return c.connected(cmd, func(s *session) error { return scrubTopology(cmd.Context(), s, args[0]) })
	}
	cmd.Flags().StringVar(&dir, "dir", "", "the `directory` of a local run, in place of NAME")
	c.bind(cmd)
	return cmd
}

func scrubTopology(ctx context.Context, s *session, name string) error {
	done, err := s.Scrub(ctx, name, s.doing)
	if err != nil {
		return err
	}
	if done.Parked != "" {
		return cluster.CodeConflict.Errorf("%s is scrubbed, but for the tuples that wait for a step in trouble: "+
			"ask again when \"askback list\" shows no problem", name)
	}
	return s.print(view.OfRecord(done.Record), func() {
		s.say("%s goes on with only its present state%s; its earlier files are being deleted", name, after(done.Pause))
	})
}

func scrubDir(ctx context.Context, s *session, dir string) error {
	job, err := jobdir.Open(ctx, dir)
	if err != nil {
		return err
	}
	if err := errors.Join(job.Scrub(ctx), job.Close()); err != nil {
		return fmt.Errorf("scrub %s: %w", dir, err)
	}
	return s.print(struct{}{}, func() { s.say("%s has only the present state of its job, which goes on", dir) })
}
