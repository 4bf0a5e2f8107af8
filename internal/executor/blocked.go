package executor

import (
	"context"
	"time"
)

// watchSpout ends the incarnation if its spout blocks in Next; see task.Core.Blocked. It looks ten times within
// stuckAfter, and at most once a second, since users lower that setting to get earlier reports and not failures.
func (in *incarnation) watchSpout(ctx context.Context) {
	every := max(time.Second, in.stuckAfter/10)
	looks := time.NewTicker(every)
	defer looks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		if err := in.core.Blocked(every); err != nil {
			in.kill(err)
			return
		}
	}
}
