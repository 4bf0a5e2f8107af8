package nimbus

import (
	"context"
	"encoding/json"

	"github.com/askback/askback/internal/cluster"
)

// state passes a question about state on to the worker of its task.
func (t *term) state(ctx context.Context, who sender, q *cluster.StateRequest, r reply) error {
	if err := t.Inspect(ctx, q.Name, q.Task.Operator); err != nil {
		return err
	}
	if err := t.Unreadable(q.Name, q.Task); err != nil {
		return err
	}
	answer := func(record *cluster.Record, a json.RawMessage) any {
		t.noteRead(who, record.Instance, stateRead(q.Question))
		return a
	}
	return askTask(ctx, t, q.Name, q.Task, cluster.VerbState, q, r, answer)
}
