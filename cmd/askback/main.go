// Askback is the command line of the runtime. See askback help.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	_ "github.com/askback/askback/connect/s3" // savepoints at s3://
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster/daemon"
)

func main() {
	c, ctx := root(), context.Background()
	if cmd, _, err := c.Find(os.Args[1:]); err != nil || cmd.GroupID != groupTools { // tools end by signals as they would
		ctx = interrupt.Context(ctx)
	}
	if err := daemon.Execute(ctx, c); err != nil {
		status := exitStatus(err)
		if status == exitInterrupted {
			err = interrupted(err)
		}
		for line := range strings.SplitSeq(withhold.Passwords(err.Error()), "\n") { // of several errors each has one
			fmt.Fprintln(os.Stderr, "askback:", printable(line))
		}
		os.Exit(status)
	}
}

// Groups of commands in the help text.
const (
	groupTopologies = "topologies"
	groupCluster    = "cluster"
	groupTools      = "tools"
)

func root() *cobra.Command {
	cobra.EnableCommandSorting = false // they stand in the order in which one needs them
	c := &cobra.Command{
		Use:   "askback",
		Short: "Storm-like streams over NATS; a restored task asks back for the tuples that it missed",
		Long: `Askback runs Storm-like topologies over NATS. A task never waits for acknowledgements of tuples; one that is
restored after a failure asks its sources for exactly the tuples that it missed.

A topology is a Go program of its own, which runs by itself on one machine ("askback new" writes one), or on a cluster:

  askback dev                       a cluster on this machine, in one terminal
  askback submit ./wordcount        in another one
  askback list

Commands that ask a cluster find it by --server, --creds, --ca and --prefix, or by the environment (ASKBACK_SERVER and so
on), or by a file that --config names. All of them print JSON with --json. "askback completion --help" shows how a shell
learns to complete commands and names of topologies.

` + exitHelp,
		Version:       daemon.Version(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	c.AddGroup(
		&cobra.Group{ID: groupTopologies, Title: "Topologies:"},
		&cobra.Group{ID: groupCluster, Title: "The cluster:"},
		&cobra.Group{ID: groupTools, Title: "Tools:"},
	)
	c.AddCommand(
		newCommand(), submitCommand(), upgradeCommand(), rollbackCommand(), restoreCommand(), secretCommand(),
		adoptCommand(), savepointCommand(), stateCommand(), editCommand(), scrubCommand(), listCommand(),
		describeCommand(), topCommand(), explainCommand(), timeCommand(), uiCommand(), logsCommand(), tapCommand(),
		keysCommand(), profileCommand(), replayCommand(),
		activateCommand(), deactivateCommand(), rebalanceCommand(), restartCommand(), skipCommand(), taskLogCommand(), levelCommand(), killCommand(),
		devCommand(), serverCommand(), authCommand(), settingsCommand(), drainHostCommand(), removeCommand(), programsCommand(),
		simCommand(),
	)
	c.AddCommand(benchCommands()...)
	c.AddCommand(manualsCommand(), versionCommand())
	for _, tool := range c.Commands() {
		if tool.GroupID == "" {
			tool.GroupID = groupTools
		}
	}
	c.SetHelpCommandGroupID(groupTools)
	c.SetCompletionCommandGroupID(groupTools)
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	daemon.Wrap(c)
	return c
}
