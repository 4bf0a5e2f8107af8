package local

import (
	"context"
	"fmt"

	"github.com/askback/askback/internal/inspect"
)

// asked are the tasks of a run, as a look into their state asks them.
type asked struct{ *run }

// Operators implements inspect.Tasks.
func (a asked) Operators(context.Context) (all []string, _ error) {
	for _, o := range a.plan.Operators {
		all = append(all, o.Name)
	}
	return all, nil
}

// Ask implements inspect.Tasks.
func (a asked) Ask(ctx context.Context, q *inspect.Question) (*inspect.Answer, error) {
	t := a.plan.Task(q.Task)
	if t == nil {
		return nil, fmt.Errorf("topology %q has no task %.80s", a.plan.Name, q.Task)
	}
	return inspect.Reply(ctx, a.tasks[t.Number], q)
}
