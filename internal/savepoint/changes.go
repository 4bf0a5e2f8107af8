package savepoint

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A Change is one thing that becomes of a step's state. A step may have several.
type Change struct {
	Step   string `json:"step"`
	Action Action `json:"action"`
	Detail string `json:"detail,omitempty"` // of Refused the reason, with the remedy
}

// An Action is the kind of a Change.
type Action string

// The actions.
const (
	Kept      Action = "kept"
	Added     Action = "added"
	Removed   Action = "removed" // a step that had no state worth a word
	Dropped   Action = "dropped"
	Dormant   Action = "dormant" // the step is gone, and its state is kept
	Renamed   Action = "renamed"
	Rescaled  Action = "rescaled"
	Converted Action = "converted"
	Refused   Action = "refused"
	// With Warning the state moves. The detail tells what a removed step has missed, or a rollback needs.
	Warning Action = "warning"
)

// Changes are the plan of changes from some state to a program.
type Changes []Change

// Err returns the refusals, or nil.
func (all Changes) Err() error {
	var errs []error
	for _, c := range all {
		if c.Action == Refused {
			errs = append(errs, fmt.Errorf("step %q: %s", c.Step, inert(c.Detail)))
		}
	}
	return errors.Join(errs...)
}

// computedAnew is the detail of a derived table. Each start does that, whether the state moves or not.
const computedAnew = "it is computed anew from its tables"

// Plain reports whether all state is simply kept.
func (all Changes) Plain() bool {
	return !slices.ContainsFunc(all, func(c Change) bool {
		if c.Action == Dormant {
			return !strings.HasPrefix(c.Detail, stillDormant)
		}
		return c.Action != Kept || c.Detail != "" && c.Detail != computedAnew
	})
}

// String returns the plan as all commands print it: a line for each change, in columns.
func (all Changes) String() string {
	if len(all) == 0 {
		return "  no step has state\n"
	}
	var actions, steps int
	for _, c := range all {
		actions, steps = max(actions, len(inert(string(c.Action)))), max(steps, utf8.RuneCountInString(inert(c.Step)))
	}
	var b strings.Builder
	for _, c := range all {
		line := fmt.Sprintf("  %-*s  %-*s  %s", actions, inert(string(c.Action)), min(steps, 40), inert(c.Step), inert(c.Detail))
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

// inert escapes what a terminal would not show as text. Names come from files.
func inert(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}
