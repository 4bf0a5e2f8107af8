package savepoint

import (
	"errors"
	"fmt"
	"slices"
)

// A Change is what becomes of the state of one step.
type Change struct {
	Step   string `json:"step"`
	Action Action `json:"action"`
	Detail string `json:"detail,omitempty"` // of Refused the reason, with the remedy
}

// An Action is the kind of a Change.
type Action string

// The actions.
const (
	Kept    Action = "kept"
	Added   Action = "added"
	Dropped Action = "dropped"
	Refused Action = "refused"
)

// Changes are the plan of changes from some state to a program.
type Changes []Change

// Err returns the refusals, or nil.
func (all Changes) Err() error {
	var errs []error
	for _, c := range all {
		if c.Action == Refused {
			errs = append(errs, fmt.Errorf("step %q: %s", c.Step, c.Detail))
		}
	}
	return errors.Join(errs...)
}

// Was returns the name that a step's state is found under; "" if the step begins empty.
func (c *Choices) Was(step string) string {
	for was, is := range c.Rename {
		if is == step {
			return was
		}
	}
	if _, renamed := c.Rename[step]; renamed || slices.Contains(c.Drop, step) {
		return ""
	}
	return step
}
