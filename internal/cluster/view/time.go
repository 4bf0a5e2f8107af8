package view

import (
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// EventTime is how far event time has come in a topology: askback time.
type EventTime struct {
	Topology  string         `json:"topology"`
	Operators []OperatorTime `json:"operators"` // in the order of the plan; empty: no step assigns event time
	Tasks     []TaskTime     `json:"tasks"`
	Clocks    []Clock        `json:"clocks"` // steps that assign event time
}

// An OperatorTime is how far event time has come in an operator: in its slowest task.
type OperatorTime struct {
	Operator          string    `json:"operator"`
	EventTimeAt       time.Time `json:"event_time_at,omitzero"` // left out: there has been no watermark, or its input has ended
	Ended             bool      `json:"ended"`
	BehindSeconds     float64   `json:"behind_seconds"` // the task that is furthest, of all operators
	LateTuples        uint64    `json:"late_tuples"`    // came after their window was closed
	DroppedLateTuples uint64    `json:"dropped_late_tuples"`
	OpenWindows       int       `json:"open_windows"`   // in all its tasks, one for each key; of overlapping windows their common parts
	Text              string    `json:"text,omitempty"` // what holds event time back, since when and by how much; left out: nothing
}

// A TaskTime is how far event time has come in one task.
type TaskTime struct {
	Task               msgid.Alias     `json:"task"`
	EventTimeAt        time.Time       `json:"event_time_at,omitzero"` // left out: there has been no watermark, or its input has ended
	Ended              bool            `json:"ended"`
	ReachedAt          time.Time       `json:"reached_at,omitzero"`   // when it came there, by the worker's clock
	LeastInput         string          `json:"least_input,omitempty"` // the channel that is furthest behind, such as lines.2>count.0
	InputBehindSeconds float64         `json:"input_behind_seconds"`  // that channel, behind the newest one
	Cause              eventtime.Cause `json:"cause,omitempty"`       // idle, empty, timeless, old, backpressure, restoring, problem, silent, slow, quiet, round; left out: event time goes on
	Culprit            *msgid.Alias    `json:"culprit,omitempty"`     // the task where it stands
	Text               string          `json:"text,omitempty"`        // about the culprit
}

// A Clock is a step that assigns event time, with the values that came later than its bound, in all its tasks.
type Clock struct {
	Operator        string  `json:"operator"`
	Step            string  `json:"step"`
	BoundSeconds    float64 `json:"bound_seconds"`               // how late values may come, as declared
	BehindTuples    uint64  `json:"behind_tuples"`               // that came later
	Catch99Seconds  float64 `json:"catch_99_seconds,omitempty"`  // a bound that catches 99 % of them
	Catch999Seconds float64 `json:"catch_999_seconds,omitempty"` // 99.9 %
	CatchAllSeconds float64 `json:"catch_all_seconds,omitempty"`
	AheadTuples     uint64  `json:"ahead_tuples,omitempty"` // too far ahead: they did not move event time
}

// Standings returns how far event time has come in the operators of a topology; nil if no step assigns event time.
func Standings(d *cluster.Description, now time.Time) []eventtime.Operator {
	if d.Record.Status == cluster.Completed {
		return completed(d.Record.Totals)
	}
	spec := &d.Record.Spec
	var names []string
	from := map[string][]string{}
	for _, o := range spec.Operators {
		if !o.System {
			names = append(names, o.Name)
		}
	}
	for _, e := range spec.Edges {
		if o := spec.Operator(e.From); o == nil || o.System {
			continue
		}
		from[e.To] = append(from[e.To], e.From)
	}
	reported := map[msgid.Alias]*status.Task{}
	for w, t := range cluster.Reported(d.Workers...) {
		if w.State != "silent" {
			reported[t.Alias] = t
		}
	}
	var tasks []eventtime.Task
	for _, alias := range spec.Tasks() {
		t := eventtime.Task{Alias: alias}
		if its := reported[alias]; its != nil {
			t.Progress, t.State, t.Blocked = its.EventTime, string(its.State), its.Blocked
			if its.Problem.Hinders() {
				t.Problem = its.Problem.Text
			} else if d.Record.Status == cluster.Inactive && spec.Operator(alias.Operator).Spout {
				t.Problem = "reads nothing while the topology is inactive (askback activate " + spec.Name + ")"
			}
		}
		tasks = append(tasks, t)
	}
	return eventtime.Operators(now, names, tasks, from)
}

// completed returns the operators of a topology that has completed, with how late values came; nil if no step assigned event time.
func completed(totals []cluster.OperatorTotals) (all []eventtime.Operator) {
	used := false
	for i := range totals {
		its := &totals[i]
		used = used || its.Assigned != nil
		all = append(all, eventtime.Operator{Name: its.Operator, Standing: eventtime.Standing{Now: eventtime.End}, Assigned: its.Assigned})
	}
	if !used {
		return nil
	}
	return all
}

// OpenWindows returns how many windows are open in each operator that has some.
func OpenWindows(d *cluster.Description) map[string]int {
	open := map[string]int{}
	for _, t := range cluster.Reported(d.Workers...) {
		if t.OpenWindows > 0 {
			open[t.Alias.Operator] += t.OpenWindows
		}
	}
	return open
}

// OfEventTime returns the view of the event time of a topology.
func OfEventTime(d *cluster.Description, now time.Time) *EventTime {
	v := &EventTime{Topology: d.Record.Spec.Name, Operators: []OperatorTime{}, Tasks: []TaskTime{}, Clocks: []Clock{}}
	for _, o := range Standings(d, now) {
		its := OperatorTime{
			Operator: o.Name, EventTimeAt: o.Now.Time(), Ended: o.Now == eventtime.End, BehindSeconds: o.Behind.Seconds(), Text: o.Sentence(now),
		}
		lost := cluster.LostOf(d.Lost, o.Name)
		its.LateTuples, its.DroppedLateTuples = lost.Late, lost.DroppedLate
		its.OpenWindows = OpenWindows(d)[o.Name]
		v.Operators = append(v.Operators, its)
		for _, s := range o.Tasks {
			t := TaskTime{
				Task: s.Task, EventTimeAt: s.Now.Time(), Ended: s.Now == eventtime.End, ReachedAt: s.Since, LeastInput: s.Held,
				InputBehindSeconds: s.By.Seconds(), Cause: s.Cause, Text: s.Text,
			}
			if s.Cause != "" {
				t.Culprit = &s.Culprit
			}
			v.Tasks = append(v.Tasks, t)
		}
		if a := o.Assigned; a != nil {
			v.Clocks = append(v.Clocks, Clock{
				Operator: o.Name, Step: a.Step, BoundSeconds: a.Bound.Seconds(), BehindTuples: a.Behind,
				Catch99Seconds: a.Catch99.Seconds(), Catch999Seconds: a.Catch999.Seconds(), CatchAllSeconds: a.CatchAll.Seconds(), AheadTuples: a.Ahead,
			})
		}
	}
	return v
}
