package askback

import (
	"context"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/topology"
)

// checkFormat0 refuses a log of format 0 that another topology has made, before any task writes to
// it. Such a log does not name its plan, so this compares the tasks and their snapshots. The log is
// not given this plan afterwards: a difference that shows only later would lock the right program out.
func (r *run) checkFormat0(ctx context.Context, log *natslog.Log) error {
	if !log.Unplanned() {
		return nil
	}
	other := func(what string) error {
		return classified{fmt.Errorf("the log of topology %q was begun in format 0 by another topology: %s; "+
			"keep the strategy, operators, streams, groupings and numbers of tasks of the program that made it, "+
			"or begin anew in another directory or under another name", r.plan.Name, what), ErrOtherPlan}
	}
	logged, err := log.Tasks(ctx)
	if err != nil {
		return err
	}
	for _, name := range logged {
		if !slices.ContainsFunc(r.plan.Tasks, func(t *topology.Task) bool {
			return t.Alias.String() == name && r.strategy.Keeps(t.Operator)
		}) {
			return other(fmt.Sprintf("it has task %s, for which this program keeps no log", name))
		}
	}
	for _, t := range r.plan.Tasks {
		fits, err := task.Fits(ctx, log, r.options(t).Config)
		if err != nil {
			return err
		}
		if !fits {
			return other(fmt.Sprintf("the snapshot of task %v is of another plan or strategy", t.Alias))
		}
	}
	return nil
}
