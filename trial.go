package askback

import (
	"context"
	"sync/atomic"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/strategy"
)

// A trial is the beginning of a run that resumes: its program may be another than the one that wrote the log, in ways that no
// digest shows. So its tasks change nothing until each has repeated what the log holds of it; see task.Core.Proven.
type trial struct {
	unproven atomic.Int64 // tasks
}

// beginTrial puts the tasks on trial, unless the log is new or the strategy repeats nothing that another task holds.
func (r *run) beginTrial(ctx context.Context, log *natslog.Log) error {
	if r.strategy.Strategy != strategy.Backtrack {
		return nil
	}
	logged, err := log.Tasks(ctx)
	if len(logged) > 0 {
		r.trial.unproven.Store(int64(len(r.plan.Tasks)))
	}
	return err
}

// number implements task.Config.Trial. The tasks of a run meet no others, so any number will do.
func (t *trial) number() uint64 {
	if t.unproven.Load() > 0 {
		return 1
	}
	return 0
}

// proven is called once for each task, and lets all go on after the last.
func (r *run) proven() {
	if r.trial.unproven.Add(-1) == 0 {
		for _, t := range r.tasks {
			t.Poke()
		}
	}
}
