package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
)

func drainHostCommand() *cobra.Command {
	var c clientFlags
	var undo, noWait bool
	cmd := &cobra.Command{
		Use: "drain-host NAME", Short: "Move all work off a supervisor, before maintenance", GroupID: groupCluster,
		Long: `Drain-host moves the tasks and standbys of a supervisor to the others, and waits until it has no workers. A task with
state goes on working until a standby in its new worker has loaded that state. If the others have no room for the tasks,
the command fails and changes nothing. Interrupting it only ends the waiting.

The supervisor gets no workers until --undo, also after it or nimbus has restarted. Tasks do not move back by themselves:
use "askback rebalance".`,
		Example: `  askback drain-host host-2
  askback drain-host host-2 --undo`,
		Args: oneHost, ValidArgsFunction: c.hosts,
		RunE: c.running(func(ctx context.Context, s *session, args []string) error {
			left, err := s.DrainHost(ctx, cluster.DrainHostRequest{Name: args[0], Undo: undo})
			if err == nil && !undo && !noWait {
				said, at := "", time.Time{}
				left, err = s.AwaitEmpty(ctx, left, func(left *cluster.DrainHostReply) {
					if text := leftText(left); text != said && time.Since(at) >= time.Second {
						said, at = text, time.Now()
						s.doing(text)
					}
				})
			}
			if err != nil {
				return err
			}
			return s.print((*view.HostDrain)(left), func() { s.say("%s", leftText(left)) })
		}),
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "let the supervisor have workers again")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return as soon as the drain has begun")
	c.bind(cmd)
	return cmd
}

// leftText says how far the drain of a supervisor has come.
func leftText(left *cluster.DrainHostReply) string {
	switch {
	case !left.Drained:
		return fmt.Sprintf("supervisor %s takes workers; \"askback rebalance\" moves running tasks there", left.Name)
	case left.Workers == 0:
		return fmt.Sprintf("supervisor %s is empty, and stays so until \"askback drain-host %[1]s --undo\"", left.Name)
	case left.Tasks == 0:
		return fmt.Sprintf("supervisor %s has yet to stop %s", left.Name, numeral.Plural(left.Workers, "worker"))
	}
	return fmt.Sprintf("supervisor %s still has %s: %s", left.Name, numeral.Plural(left.Tasks, "task"), strings.Join(left.Waits, "; "))
}
