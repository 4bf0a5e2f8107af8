package inspect

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// A Question asks one task for its steps, for the entries of a key, or for a part of a table.
type Question struct {
	Task msgid.Alias `json:"task"`
	Step string      `json:"step,omitempty"` // "": it asks for the steps
	// Instance and Tasks are those that an answer with the steps has told.
	Instance string `json:"instance,omitempty"`
	Tasks    int    `json:"tasks,omitempty"`

	Lookup bool   `json:"lookup,omitempty"`
	Key    []byte `json:"key,omitempty"`
	Table  string `json:"table,omitempty"` // of a listing

	// From and Incarnation are those of the answer before, if that had More.
	From        uint64            `json:"from,omitempty"`
	Incarnation msgid.Incarnation `json:"incarnation,omitempty"`

	spare bool // it is asked only if the task that owns the key does not have it
}

// An Answer is that of one task.
type Answer struct {
	Instance    string            `json:"instance,omitempty"`
	Incarnation msgid.Incarnation `json:"incarnation"`
	Steps       []savepoint.Step  `json:"steps,omitempty"`
	Entries     []savepoint.Entry `json:"entries,omitempty"`
	More        bool              `json:"more,omitempty"`
	Next        uint64            `json:"next,omitempty"`
}

// ErrChanged occurs when a task is no longer the one that a question is for. Another attempt may succeed.
var ErrChanged = errors.New("has been restored, or has another plan, since the reading began")

// Bounds of an answer, which its last few entries may exceed.
const (
	mostBytes   = 128 << 10
	longestHold = 500 * time.Microsecond // of a task, for a listing
	atOnce      = 32                     // entries between two looks at these
)

// Reply returns the answer of a task, which makes it between two calls of its operator.
func Reply(ctx context.Context, e *executor.Executor, q *Question) (*Answer, error) {
	a := new(Answer)
	if err := e.Look(ctx, func(c *task.Core) error { return a.fill(c, q) }); err != nil {
		return nil, err
	}
	return a, nil
}

func (a *Answer) fill(c *task.Core, q *Question) (err error) {
	instance, tasks, incarnation := c.Who()
	if a.Incarnation = incarnation; q.Step == "" {
		m, err := c.Describe()
		if err == nil {
			a.Instance, a.Steps = instance, m.Steps
		}
		for i := range a.Steps {
			a.Steps[i].Tables = append(a.Steps[i].Tables, a.Steps[i].Views...)
		}
		return err
	}
	if q.Instance != instance || q.Tasks != tasks || q.Incarnation != 0 && q.Incarnation != incarnation {
		return fmt.Errorf("task %v %w: ask again", q.Task, ErrChanged)
	}
	size := 0
	add := func(e *savepoint.Entry) {
		size += 128 + len(e.Form) + len(e.Key) + len(e.Value)
		a.Entries = append(a.Entries, e.Clone())
	}
	if q.Lookup {
		var number uint64
		return c.Find(q.Step, q.Key, func(e *savepoint.Entry) {
			if number++; number <= q.From {
				return
			}
			if a.More = size >= mostBytes; !a.More {
				a.Next = number
				add(e)
			}
		})
	}
	a.Next, a.More = q.From, true
	for began, first := time.Now(), true; a.More && err == nil && size < mostBytes && (first || time.Since(began) < longestHold); first = false {
		a.Next, a.More, err = c.List(q.Step, q.Table, a.Next, atOnce, add)
	}
	return err
}
