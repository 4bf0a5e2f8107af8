package eventtime

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/msgid"
)

// A Task is what is known of a task when event time is explained.
type Task struct {
	Alias    msgid.Alias
	Progress *Progress // nil: it has not met event time
	State    string    // running, restoring and so on, in any case; "": its process has not reported it
	Problem  string    // that keeps it from its work
	Blocked  string    // the channel without credit
}

// A Cause is the kind of reason for which event time stands.
type Cause string

// The causes.
const (
	Idle         Cause = "idle"         // the source emits nothing for a while
	Empty        Cause = "empty"        // the source has never had a value
	Timeless     Cause = "timeless"     // the source assigns no event time
	Old          Cause = "old"          // the source emits values, but no newer ones
	Backpressure Cause = "backpressure" // a target consumes nothing
	Restoring    Cause = "restoring"    // the task is started, or repeats earlier work
	Problem      Cause = "problem"      // something else keeps the task from its work
	Silent       Cause = "silent"       // the process of the task sends no heartbeats
	Slow         Cause = "slow"         // the task has yet to consume what its source has sent
	Quiet        Cause = "quiet"        // no table has changed, which keeps no result back
	Round        Cause = "round"        // tables wait for the end of a load or a transaction
)

// A Standing is how far event time has come in a task, and what holds it back.
type Standing struct {
	Task  msgid.Alias
	Now   Moment
	Since time.Time     // when it came there
	Held  string        // the input with the least watermark, such as "lines.2>count.0"; "" without inputs
	By    time.Duration // how far the newest input is ahead of that

	// Culprit is the task where event time stands, if it does: this one, or one that it waits for. Cause and Text, a predicate for the
	// culprit, tell why. Cause is "" while event time goes on.
	Culprit msgid.Alias
	Cause   Cause
	Text    string

	spare bool // see explainer.spare
}

// patience is how long event time may stay where it is without a reason being looked for. Heartbeats are half a second apart.
const patience = 2 * time.Second

// Explain describes the progress of event time in each task, in their order. From has the operators that an operator reads.
func Explain(now time.Time, tasks []Task, from map[string][]string) []Standing {
	e := explainer{now: now, tasks: make(map[msgid.Alias]*Task, len(tasks)), operators: map[string][]*Task{}, from: from}
	for i := range tasks {
		t := &tasks[i]
		e.tasks[t.Alias] = t
		e.operators[t.Alias.Operator] = append(e.operators[t.Alias.Operator], t)
	}
	all := make([]Standing, len(tasks))
	for i := range tasks {
		all[i] = e.explain(&tasks[i])
	}
	return all
}

type explainer struct {
	now       time.Time
	tasks     map[msgid.Alias]*Task
	operators map[string][]*Task
	from      map[string][]string
}

func (e *explainer) explain(t *Task) Standing {
	s := Standing{Task: t.Alias, Now: t.now()}
	if p := t.Progress; p != nil {
		s.Since = p.Since
		if p.Source != (msgid.Alias{}) {
			s.Held, s.By = msgid.Channel{Source: p.Source, Stream: p.Stream, Target: t.Alias}.String(), p.Newest.Sub(p.Now)
		}
	}
	if s.spare = e.spare(t); s.spare || s.Now == End || e.now.Sub(s.Since) < patience {
		return s
	}
	at := t
	for range e.tasks { // the graph has no cycles; heartbeats could invent some
		source := e.source(at)
		if source == nil {
			break
		}
		if source.now() > at.now() {
			s.Culprit, s.Cause, s.Text = at.Alias, Slow, fmt.Sprintf("has yet to consume what %v has sent", source.Alias)
			if at.now() == None { // a source does not repeat the watermark that it has imported
				s.Text = fmt.Sprintf("has had no watermark from %v yet (after a move of the state, the first comes with a newer value)", source.Alias)
			}
			if cause, text := at.hindrance(); cause != "" {
				s.Cause, s.Text = cause, text
			}
			return s
		}
		at = source
	}
	cause, text := e.reason(at)
	if cause == Idle || cause == Empty || cause == Quiet || cause == Round {
		if before, why, words := e.hindered(at); before != nil {
			at, cause, text = before, why, words
		}
	}
	if cause != Timeless || t.Progress != nil { // else it comes before the step that assigns event time
		s.Culprit, s.Cause, s.Text = at.Alias, cause, text
	}
	return s
}

// now is how far event time has come in a task.
func (t *Task) now() Moment {
	switch state := strings.ToLower(t.State); {
	case state == "finishing" || state == "complete":
		return End
	case t.Progress == nil:
		return None
	}
	return t.Progress.Now
}

// spare reports whether a task has nothing to read, and does not count since another one of its source has.
func (e *explainer) spare(t *Task) bool {
	is := func(t *Task) bool {
		cause, _ := t.hindrance()
		return t.Progress != nil && t.Progress.Spare && cause == ""
	}
	return is(t) && slices.ContainsFunc(e.operators[t.Alias.Operator], func(other *Task) bool { return !is(other) })
}

// source returns the task that holds back the event time of another one; nil if that has its own.
func (e *explainer) source(t *Task) (slowest *Task) {
	if p := t.Progress; p != nil {
		if p.Assigned != nil {
			return nil
		}
		if s := e.tasks[p.Source]; s != nil {
			return s
		}
	}
	for _, operator := range e.from[t.Alias.Operator] {
		for _, s := range e.operators[operator] {
			if !e.spare(s) && (slowest == nil || s.now() < slowest.now()) {
				slowest = s
			}
		}
	}
	return slowest
}

// reason returns why event time stands in a task that waits for no other one.
func (e *explainer) reason(t *Task) (Cause, string) {
	if cause, text := t.hindrance(); cause != "" {
		return cause, text
	}
	switch p := t.Progress; {
	case p == nil || p.Assigned == nil:
		return Timeless, "assigns no event time"
	case p.Assigned.Open && p.Now == None:
		return Round, "has been waiting for the first load of its tables"
	case p.Assigned.Open:
		return Round, "has been waiting for the end of a transaction or a copy"
	case p.Assigned.Rounds:
		return Quiet, "has had no change of its tables"
	case p.Assigned.Vacant:
		return Empty, "has no partition left to read (declare IdleAfter on the source)"
	case p.Assigned.Partition != "" && p.Now == None:
		return Empty, "has had no value from partition " + p.Assigned.Partition + ", or only one (if that is normal, declare IdleAfter on the source)"
	case p.Assigned.Partition != "" && e.now.Sub(p.Quiet) < patience:
		return Old, "has had no newer value from partition " + p.Assigned.Partition
	case p.Now == None:
		return Empty, "has had no value, or only one"
	case e.now.Sub(p.Quiet) >= patience:
		return Idle, "is idle, and has emitted nothing"
	}
	return Old, "has emitted only older values"
}

// hindered returns a task that something keeps from its work, of those from which a task gets its input; nil if there is none.
func (e *explainer) hindered(t *Task) (*Task, Cause, string) {
	met := map[string]bool{t.Alias.Operator: true}
	for next := []string{t.Alias.Operator}; len(next) > 0; next = next[1:] {
		for _, operator := range e.from[next[0]] {
			if met[operator] {
				continue
			}
			met[operator], next = true, append(next, operator)
			for _, before := range e.operators[operator] {
				if cause, text := before.hindrance(); cause != "" && before.now() != End {
					return before, cause, text
				}
			}
		}
	}
	return nil, "", ""
}

// hindrance returns what keeps a task from its work; "" if nothing does.
func (t *Task) hindrance() (Cause, string) {
	switch state := strings.ToLower(t.State); {
	case state == "":
		return Silent, "sends no heartbeats"
	case state == "failed":
		return Problem, "has FAILED"
	case t.Problem != "":
		text := t.Problem
		if _, own, ok := strings.Cut(text, "task "+t.Alias.String()+" "); ok {
			text = own
		}
		return Problem, text
	case state != "running":
		return Restoring, restoring(state)
	case t.Blocked != "":
		_, target, _ := strings.Cut(t.Blocked, ">")
		return Backpressure, "is held back by backpressure: " + target + " takes no more from it"
	}
	return "", ""
}

// restoring tells what a task does before it runs.
func restoring(state string) string {
	switch state {
	case "restoring":
		return "is being restored, and repeats the work since its last snapshot"
	case "restarting":
		return "was lost, and is being restored"
	}
	return "is " + state
}
