package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster/view"
)

func keysCommand() *cobra.Command {
	o := &oneTopology{
		use: "keys NAME OPERATOR", short: "See which keys are the hottest of an operator, and which tasks they burden",
		long: `Keys prints the keys that many tuples of an operator have, where it reads a stream by key: a key's tuples all come to one task, so a
frequent key makes that task the busiest. The shares are estimated from a sample, at most 100 tuples a second of each task, of which
the newest count most; they may be a little larger. Keys of less than 1 % of their task's tuples are left out, and so are all but the
beginnings of long ones. Where a step combines values before they are sent (Combine), a tuple stands for all that were combined.

Keys are data, so this needs the role operate, as tap does.`,
		example: `  askback keys wordcount count`,
		more:    1, complete: operatorsOf,
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		tasks, err := s.Keys(ctx, args[0], args[1])
		if err != nil {
			return err
		}
		v := view.OfKeys(args[1], tasks)
		return s.print(v, func() { s.printKeys(v) })
	}
	return o.command()
}

func (s *session) printKeys(v *view.Keys) {
	switch {
	case v.Sampled == 0:
		s.say("no tuples have come to %s by key yet", v.Operator)
	case len(v.Keys) == 0:
		s.say("no key stands out among %s tuples that were looked at: each has less than 1 %% of its task's", numeral.Grouped(v.Sampled))
	default:
		var rows [][]string
		for _, k := range v.Keys {
			rows = append(rows, []string{fmt.Sprintf("%.1f %%", k.OperatorPercent), fmt.Sprintf("%.1f %%", k.TaskPercent), k.Task.String(), k.Key})
		}
		s.table([]string{"OF ALL", "OF ITS TASK", "TASK", "KEY"}, rows)
		s.say("estimated from %s tuples", numeral.Grouped(v.Sampled))
	}
}
