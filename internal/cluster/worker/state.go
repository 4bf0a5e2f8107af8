package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/status"
)

// onState answers a question about a task's state. A task that is busy does not delay those for others: each has a
// goroutine, which ends within stepsTimeout. Nimbus passes on only a few at once.
func (w *worker) onState(m *nats.Msg, ask cluster.StateRequest) {
	var q inspect.Question
	if json.Unmarshal(ask.Question, &q) != nil {
		w.refuse(m, cluster.CodeBadRequest, "the question is not JSON as it should be")
		return
	}
	w.mu.Lock()
	member := w.members[ask.Task]
	w.mu.Unlock()
	if member == nil {
		w.refuse(m, cluster.CodeUnavailable, fmt.Sprintf("task %.80s does not run in worker %s just now", ask.Task, w.launch.Slot))
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), stepsTimeout)
		defer cancel()
		switch a, err := inspect.Reply(ctx, member.Executor, &q); {
		case err == nil:
			w.reply(m, a)
		case ctx.Err() != nil:
			w.refuse(m, cluster.CodeUnavailable, fmt.Sprintf("task %v is within one call of its operator, and does not answer", ask.Task))
		case errors.Is(err, executor.ErrNotRunning):
			w.refuse(m, cluster.CodeUnavailable, status.OneLine(err)+`: try again when "askback describe" shows it running`)
		case errors.Is(err, inspect.ErrChanged):
			w.refuse(m, cluster.CodeUnavailable, status.OneLine(err))
		default:
			w.refuse(m, cluster.CodeConflict, status.OneLine(err))
		}
	}()
}
