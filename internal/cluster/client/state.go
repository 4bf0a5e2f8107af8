package client

import (
	"context"
	"encoding/json"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/inspect"
)

// State returns the state of a topology's tasks. It is data, so reading it needs the role operate.
func (c *Client) State(name string) inspect.Source { return inspect.Live(tasksOf{c, name}) }

type tasksOf struct {
	*Client
	name string
}

// Operators implements inspect.Tasks.
func (t tasksOf) Operators(ctx context.Context) (all []string, err error) {
	d, err := t.Describe(ctx, t.name)
	if err != nil {
		return nil, err
	}
	for _, o := range d.Record.Spec.Operators {
		all = append(all, o.Name)
	}
	return all, nil
}

// Ask implements inspect.Tasks.
func (t tasksOf) Ask(ctx context.Context, q *inspect.Question) (*inspect.Answer, error) {
	text, _ := json.Marshal(q) // it has only texts and numbers
	a, err := ask[inspect.Answer](ctx, t.Client, cluster.Operate, cluster.VerbState, cluster.StateRequest{Name: t.name, Task: q.Task, Question: text})
	return &a, err
}
