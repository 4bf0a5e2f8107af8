package status

import (
	"errors"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/stack"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/msgid"
)

// A Failure is the error with which a task has failed for good: bolt.TupleError in the form that records and heartbeats
// carry. Its texts are shortened.
type Failure struct {
	Task      msgid.Alias `json:"task"`                 // Task.Operator is the operator
	Step      string      `json:"step,omitempty"`       // of a fused operator
	MessageID string      `json:"message_id,omitempty"` // of the tuple, such as split.0>count.1#42; "" if no tuple is at fault
	Tuple     string      `json:"tuple,omitempty"`      // its fields, shortened
	Cause     string      `json:"cause"`
	Skip      string      `json:"skip,omitempty"` // see bolt.TupleError
	// Kind is the class of the cause, such as "damaged" or "input-gone"; "" if it has none.
	Kind failure.Cause `json:"kind,omitempty"`
}

// Bounds of texts, in bytes.
const (
	maxLine  = 1000
	maxTuple = 1000
	maxCause = 2000
)

// FailureOf returns the error of a task that has FAILED in the form of heartbeats.
func FailureOf(alias msgid.Alias, err error) *Failure {
	f, near := &Failure{Task: alias, Kind: failure.CauseOf(err)}, ""
	if e := (*bolt.TupleError)(nil); errors.As(err, &e) {
		f.Step, f.Tuple, err = e.Step, Shorten(e.Tuple, maxTuple), e.Err
		if f.Skip = e.Skip; e.ID != (msgid.ID{}) {
			f.MessageID = e.ID.String()
		}
		if e.Position != "" {
			near = "near " + e.Position + " of the source: "
		}
	}
	f.Cause = near + OneLine(err)
	if p := (*bolt.PanicError)(nil); errors.As(err, &p) && p.Stack != nil {
		value := withhold.Passwords(fmt.Sprint(p.Value))
		f.Cause = Shorten(fmt.Sprintf("%spanic: %s\n%s", near, value, stack.UserFirst(p.Stack)), maxCause)
	}
	return f
}

// OneLine returns an error without the stack of a panic, and of bounded length.
func OneLine(err error) string {
	if err == nil {
		return fmt.Sprint(err)
	}
	text := failure.Line(err)
	return text[:min(len(text), maxLine)]
}

// Shorten bounds the text of the task's problem, for a heartbeat. Its other texts are made short.
func (t *Task) Shorten() {
	if t.Problem != nil {
		t.Problem.Text = Shorten(t.Problem.Text, maxCause)
	}
}

// Shorten cuts a text of more than so many bytes, and marks that.
func Shorten(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + " …"
}
