package view

import (
	"time"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// A Problem keeps a task, or all tasks of a worker, from their work.
type Problem struct {
	Kind     health.Kind  `json:"kind"`             // call, outage, restarts, log, credit, retention, order, input, exits, silent; memory and room are warnings of a task that still works
	Task     *msgid.Alias `json:"task,omitempty"`   // left out: the whole worker
	Worker   string       `json:"worker,omitempty"` // "supervisor/slot"; left out: one task
	Since    time.Time    `json:"since_at,omitzero"`
	Text     string       `json:"text"`
	WaitsFor *msgid.Alias `json:"waits_for,omitempty"` // the task at the other end of the channel that the task waits for
}

// A Failure is the error with which a task has failed for good.
type Failure struct {
	Operator  string      `json:"operator"`
	Step      string      `json:"step,omitempty"` // of a fused operator
	Task      msgid.Alias `json:"task"`
	MessageID string      `json:"message_id,omitempty"` // left out if no tuple is at fault
	Tuple     string      `json:"tuple,omitempty"`      // its fields, shortened
	Cause     string      `json:"cause"`
	Skip      string      `json:"skip,omitempty"` // the tuple's name for "askback skip"; left out if it cannot be skipped
}

// each returns the views of all. It is never nil: an empty list is not null in JSON.
func each[T, V any](all []T, view func(*T) *V) []V {
	views := make([]V, len(all))
	for i := range all {
		views[i] = *view(&all[i])
	}
	return views
}

func ofProblem(p *health.Problem) *Problem {
	if p == nil {
		return nil
	}
	v := &Problem{Kind: p.Kind, Worker: p.Worker, Since: p.Since, Text: p.Text, WaitsFor: p.WaitsFor}
	if p.Task != (msgid.Alias{}) {
		v.Task = &p.Task
	}
	return v
}

func ofFailure(f *status.Failure) *Failure {
	if f == nil {
		return nil
	}
	return &Failure{Operator: f.Task.Operator, Step: f.Step, Task: f.Task, MessageID: f.MessageID, Tuple: f.Tuple, Cause: f.Cause, Skip: f.Skip}
}
