package worker

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/status"
)

// onState answers a question about a task's state. A task that is busy does not delay those for others: each has a
// goroutine, which ends within stepsTimeout. Nimbus passes on only a few at once.
func (w *worker) onState(ask cluster.StateRequest) (any, error) {
	var q inspect.Question
	if json.Unmarshal(ask.Question, &q) != nil {
		return nil, cluster.CodeBadRequest.Errorf("the question is not JSON as it should be")
	}
	w.mu.Lock()
	member := w.members[ask.Task]
	w.mu.Unlock()
	if member == nil {
		return nil, cluster.CodeUnavailable.Errorf("task %.80s does not run in worker %s just now", ask.Task, w.launch.Slot)
	}
	ctx, cancel := context.WithTimeout(context.Background(), stepsTimeout)
	defer cancel()
	switch a, err := inspect.Reply(ctx, member.Executor, &q); {
	case err == nil:
		return a, nil
	case ctx.Err() != nil:
		return nil, cluster.CodeUnavailable.Errorf("task %v is within one call of its operator, and does not answer", ask.Task)
	case errors.Is(err, executor.ErrNotRunning):
		return nil, cluster.CodeUnavailable.Errorf(`%s: try again when "askback describe" shows it running`, status.OneLine(err))
	case errors.Is(err, inspect.ErrChanged):
		return nil, cluster.CodeUnavailable.Errorf("%s", status.OneLine(err))
	default:
		return nil, cluster.CodeConflict.Errorf("%s", status.OneLine(err))
	}
}
