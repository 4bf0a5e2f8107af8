package askback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
)

// A StateEntry is one thing that a step holds, as "askback state" prints it.
type StateEntry struct {
	// Kind is value, window, slice (a part of the hopping windows that overlap it), session, timer, held (a value that
	// waits), seen (by Deduplicate), partial (of Combine), position, snapshot or time. More may be added.
	Kind string
	// State names the part of the step's state, such as the name that a processor has opened.
	State string
	// Key and Value are JSON, with the names that fields are stored under; nil if it has none.
	Key, Value json.RawMessage
	// Start and End are those of a window, a slice or a session.
	Start, End time.Time
	// At is the time of a timer, of a value that is held or was seen, or of the step.
	At time.Time
	// Note is for people. It tells when bytes are shown in place of a value.
	Note string
}

// State yields what a step holds of some keys, or without keys all that it holds. A key is a text, a number in digits, a time in
// RFC 3339, or JSON for a struct. Nothing is yielded for a key that the step does not have, and nothing after an error.
//
// Reading changes no result and does not pause the run. So each entry is as it was when its turn came.
func (j *Job) State(ctx context.Context, step string, keys ...string) iter.Seq2[StateEntry, error] {
	return func(yield func(StateEntry, error) bool) {
		if r := j.run.Load(); r != nil {
			entriesOf(ctx, r.state(), step, keys)(yield)
		} else {
			yield(StateEntry{}, errors.New("read state: the topology does not run"))
		}
	}
}

// SavedState is Job.State for the file of a savepoint, whose entries are all of one moment. It reads the file as a stream.
func SavedState(ctx context.Context, file, step string, keys ...string) iter.Seq2[StateEntry, error] {
	return entriesOf(ctx, inspect.Saved(savepoint.File(file)), step, keys)
}

func entriesOf(ctx context.Context, from inspect.Source, step string, keys []string) iter.Seq2[StateEntry, error] {
	return func(yield func(StateEntry, error) bool) {
		for i := range max(1, len(keys)) {
			q := inspect.Query{Step: step}
			if len(keys) > 0 {
				q.Key = &keys[i]
			}
			for row, err := range inspect.Rows(ctx, from, q) {
				if !yield(StateEntry(row), err) || err != nil {
					return
				}
			}
		}
	}
}

// state returns that of the run's tasks.
func (r *run) state() inspect.Source {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source == nil {
		r.source = inspect.Live(asked{r})
	}
	return r.source
}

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
