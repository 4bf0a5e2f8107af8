package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/msgid"
)

// changed prints the record that a request has led to, unless that has failed.
func (s *session) changed(r *cluster.Record, err error, words func()) error {
	if err != nil {
		return err
	}
	return s.print(view.OfRecord(r), words)
}

func killCommand() *cobra.Command {
	var wait time.Duration
	o := &oneTopology{
		use: "kill NAME", short: "End a topology",
		long: `Kill stops a topology's spouts at once, and ends its workers and deletes its log after --wait, so that tuples under way
can be processed. Killed twice, the earlier moment counts.`,
		example: `  askback kill wordcount
  askback kill wordcount --wait 0s    now`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().DurationVar(&wait, "wait", 30*time.Second, "how long tuples under way may take")
		},
	}
	o.check = func([]string) error {
		if wait < 0 {
			return fmt.Errorf("--wait %v: want 0s or more", wait)
		}
		return nil
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.Kill(ctx, args[0], wait)
		return s.changed(r, err, func() {
			switch left := time.Until(r.KillAt); {
			case r.Reason != "":
				s.say("%s: %s", args[0], r.Reason)
			case r.KillAt.IsZero() || left < 100*time.Millisecond:
				s.say("%s ends now", args[0])
			default:
				s.say("%s emits nothing more, and ends in %s; --wait 0s ends it now", args[0], span(left.Round(time.Second)))
			}
		})
	}
	return o.command()
}

func activateCommand() *cobra.Command {
	return nameCommand("activate", (*client.Client).Activate, "Let a topology's spouts emit",
		"Activate lets the spouts of a topology emit that was deactivated, or submitted with --inactive. A topology that has "+
			"failed\nis tried again: its failed tasks are restored from their logs.")
}

func deactivateCommand() *cobra.Command {
	return nameCommand("deactivate", (*client.Client).Deactivate, "Let a topology's spouts emit nothing",
		"Deactivate keeps a topology's spouts from emitting. Its tasks live on, and finish the tuples under way.")
}

// nameCommand is a command whose request has only a name.
func nameCommand(use string, request func(*client.Client, context.Context, string) (*cluster.Record, error), short, long string) *cobra.Command {
	o := &oneTopology{use: use + " NAME", short: short, long: long}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := request(s.Client, ctx, args[0])
		return s.changed(r, err, func() { s.say("%s is %s", args[0], r.Status) })
	}
	return o.command()
}

func restartCommand() *cobra.Command {
	o := &oneTopology{
		use: "restart NAME TASK", short: "Restart one task of a topology",
		long: `Restart ends a task as a crash would. It is restored from its log, and asks its sources for the tuples that it missed; no other
task restarts. "askback explain" shows how that went.`,
		example: `  askback restart wordcount count.1`,
		more:    1, complete: tasksOf,
	}
	var task msgid.Alias
	o.check = func(args []string) (err error) {
		task, err = msgid.ParseAlias(args[1])
		return err
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.Restart(ctx, args[0], task)
		return s.changed(r, err, func() { s.say("%v restarts; \"askback explain %s\" shows how", task, args[0]) })
	}
	return o.command()
}

func taskLogCommand() *cobra.Command {
	o := &oneTopology{
		use: "task-log NAME SIZE", short: "Change how much room a topology's log has in the servers' store",
		long: `Task-log gives the log of a topology room for SIZE bytes, such as 2GiB, in the store of the NATS servers. The tasks of a topology
whose log is full go on then. A SIZE below what the log holds removes nothing: the log is then full.`,
		more: 1, complete: func(*session, context.Context, string) []string { return nil },
		example: `  askback task-log wordcount 2GiB`,
	}
	var bytes settings.Bytes
	o.check = func(args []string) error {
		if err := bytes.Set(args[1]); err != nil {
			return err
		}
		q := cluster.TaskLogRequest{Name: args[0], Size: int64(bytes)}
		return q.Check()
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.SetTaskLog(ctx, args[0], int64(bytes))
		return s.changed(r, err, func() { s.say("the log of %s has room for %s", args[0], size(int64(bytes))) })
	}
	return o.command()
}

func levelCommand() *cobra.Command {
	var length time.Duration
	o := &oneTopology{
		use: "log-level NAME LEVEL", short: "Change for a while how much a topology logs",
		long: `Log-level makes the workers of a topology log at level debug, info, warn or error, and after --for as before.`,
		more: 1, complete: func(*session, context.Context, string) []string { return cluster.Levels },
		example: `  askback log-level wordcount debug --for 1m`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().DurationVar(&length, "for", 10*time.Minute, "how long")
		},
	}
	o.check = func(args []string) error {
		if !slices.Contains(cluster.Levels, args[1]) {
			return fmt.Errorf("level %.40q: there are debug, info, warn and error", args[1])
		}
		if length <= 0 {
			return fmt.Errorf("--for %v: want more than 0, such as 10m", length)
		}
		return nil
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		r, err := s.SetLogLevel(ctx, args[0], args[1], length)
		return s.changed(r, err, func() {
			s.say("%s logs at level %s for %s", args[0], r.Level.Name, span(length))
		})
	}
	return o.command()
}

func removeCommand() *cobra.Command {
	var c clientFlags
	cmd := &cobra.Command{
		Use: "remove-host NAME", Short: "Forget a supervisor that is gone for good", GroupID: groupCluster,
		Long: `Remove-host makes nimbus forget a supervisor that will not come back. Its workers' tasks have moved before: this only
takes it off the list. One that lives joins again by itself.`,
		Args:              oneHost,
		ValidArgsFunction: c.hosts,
		RunE: c.running(func(ctx context.Context, s *session, args []string) error {
			h, err := s.RemoveHost(ctx, args[0])
			if err != nil {
				return err
			}
			return s.print(view.OfHost(h), func() { s.say("supervisor %s is forgotten", args[0]) })
		}),
	}
	c.bind(cmd)
	return cmd
}

// hosts completes the name of a supervisor.
func (c *clientFlags) hosts(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return c.completing(cmd, func(ctx context.Context, s *session) (names []string) {
		list, err := s.List(ctx)
		if err != nil {
			return nil
		}
		for _, h := range list.Hosts {
			names = append(names, h.Host.Name+"\t"+printable(h.State))
		}
		return names
	})
}
