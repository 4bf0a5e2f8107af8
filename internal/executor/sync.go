package executor

import (
	"context"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/task"
)

// syncLog returns when the log is on the disk up to a position.
func (e *Executor) syncLog(ctx context.Context, upTo checkpoint.Pos) error {
	if e.opt.Sync == nil {
		return nil
	}
	return e.opt.Sync(ctx, upTo)
}

// serveSyncs answers task.Config.Sync until ctx ends. It does not share the logger's goroutine, since a log that is
// full would then stop the input of sinks.
func (in *incarnation) serveSyncs(ctx context.Context) {
	for routine.Await(ctx, in.syncs) {
		err := in.sync(ctx, checkpoint.End)
		if ctx.Err() != nil {
			return
		}
		in.inbox.post(func(c *task.Core) error {
			if err == nil {
				c.Synced()
			}
			return err
		})
	}
}
