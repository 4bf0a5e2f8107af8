package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/savepoint"
)

func rebalanceCommand() *cobra.Command {
	var workers int
	var parallel []string
	var chosen choiceFlags
	o := &oneTopology{
		use: "rebalance NAME", short: "Place a topology's tasks afresh, or change how many there are",
		long: `Rebalance spreads a topology over the supervisors as they are now, with another number of workers if --workers asks
so. Tasks with state go on working until a standby in their new worker has loaded it, and the command waits for that.
Tasks that stay are not interrupted.

With --parallel a step gets another number of tasks, and its state is divided anew. New workers load the state while the old
ones work, so the cluster needs memory for both. After a short pause the topology goes on as another instance. If that
fails, it goes on as it was. State that cannot be divided is refused, unless --drop-state gives it up.`,
		example: `  askback rebalance wordcount --workers 4
  askback rebalance wordcount --parallel split=4
  askback rebalance wordcount --parallel top=3 --drop-state top`,
		flags: func(cmd *cobra.Command) {
			cmd.Flags().IntVar(&workers, "workers", 0, "how many workers it is to have (default: as many as before)")
			cmd.Flags().StringArrayVar(&parallel, "parallel", nil, "how many tasks a step is to have, such as split=4; may be given again")
			chosen.bind(cmd)
		},
	}
	var numbers map[string]int
	var choices savepoint.Choices
	o.check = func([]string) (err error) {
		if workers < 0 {
			return fmt.Errorf("--workers %d: want 1 or more", workers)
		}
		if numbers, err = parseParallel(parallel); err != nil {
			return err
		}
		if len(numbers) > 0 && workers > 0 {
			return fmt.Errorf("--workers and --parallel: ask for one after the other")
		}
		if choices, err = chosen.parse(); err != nil {
			return err
		}
		return (&cluster.RebalanceRequest{Parallel: numbers, Choices: choices}).Check()
	}
	o.run = func(ctx context.Context, s *session, args []string) (err error) {
		var r *cluster.Record
		var pause time.Duration
		if len(numbers) > 0 {
			var done *client.Outcome
			begins := func() { s.doing(args[0] + " is being rescaled") }
			if done, err = s.Rescaled(ctx, args[0], numbers, choices, begins, s.doing); err == nil {
				r, pause = done.Record, done.Pause
			}
		} else if r, err = s.Rebalance(ctx, args[0], workers); err == nil && r.Move != "" {
			s.doing("standbys load the state of the tasks that will move")
			r, err = s.AwaitMove(ctx, r)
		}
		if err != nil {
			return err
		}
		view.WriteWarnings(s.err, r)
		return s.print(view.OfRecord(r), func() {
			if r.Shortage != "" {
				fmt.Fprintln(s.err, printable("short: "+r.Shortage))
			}
			if len(numbers) > 0 {
				s.say("%s has %s%s; \"askback describe %[1]s\" shows where", args[0], numeral.Plural(len(r.Spec.Tasks()), "task"), after(pause))
				return
			}
			has := numeral.Plural(working(r), "worker")
			if working(r) < r.Workers {
				has += fmt.Sprintf(", not over the %d that it asks for%s", r.Workers, fewer(r))
			}
			s.say("%s is spread over %s; \"askback describe %[1]s\" shows where", args[0], has)
		})
	}
	return o.command()
}

// working returns the number of workers, without those that only keep standbys.
func working(r *cluster.Record) (n int) {
	for _, p := range r.Placement {
		if len(p.Tasks) > 0 || len(p.Followed()) == 0 {
			n++
		}
	}
	return n
}

// fewer explains why a topology has fewer workers than it asks for, as far as the record shows that.
func fewer(r *cluster.Record) string {
	if tasks := len(r.Spec.Tasks()); working(r) == tasks {
		return fmt.Sprintf(": it has %s, and each worker has at least one", numeral.Plural(tasks, "task"))
	}
	return ": no more slots are free"
}

// parseParallel reads the values of --parallel.
func parseParallel(all []string) (map[string]int, error) {
	if len(all) == 0 {
		return nil, nil
	}
	numbers := map[string]int{}
	for _, one := range all {
		operator, text, ok := strings.Cut(one, "=")
		n, err := strconv.Atoi(text)
		if _, twice := numbers[operator]; !ok || err != nil || twice {
			return nil, fmt.Errorf("--parallel %.80q: want a step and a number of tasks, such as split=4, once for each step", one)
		}
		numbers[operator] = n
	}
	return numbers, cluster.CheckParallelism(numbers)
}
