package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// timed returns the stand-in's topology with event time: one of two source tasks has been idle for a minute.
func timed() cluster.Description {
	d := standin.Description()
	d.Record.Spec.Operators[0].Parallel = 2
	lines := func(i int) msgid.Alias { return msgid.Alias{Operator: "lines", Index: i} }
	at := time.Date(2026, 12, 1, 8, 2, 0, 0, time.UTC)
	newest, old, began := eventtime.Moment(at.UnixNano()), eventtime.Moment(at.Add(-72*time.Second).UnixNano()), time.Now().Add(-time.Minute).UTC().Round(0)
	assigned := eventtime.Assigned{
		Step: "clock", Now: newest, Bound: 3 * time.Second,
		Lateness: eventtime.Lateness{Behind: 1204, Catch99: 5200 * time.Millisecond, Catch999: 12 * time.Second, CatchAll: 23 * time.Second},
	}
	first := &d.Workers[0]
	first.Tasks = append(first.Tasks, lines(1))
	tasks := first.Heartbeat.Tasks
	tasks[0].EventTime = &eventtime.Progress{Now: newest, Since: time.Now().UTC().Round(0), Quiet: time.Now().UTC().Round(0), Assigned: &assigned}
	tasks[1].EventTime = &eventtime.Progress{Now: old, Since: began, Quiet: began, Source: lines(1), Newest: newest}
	idle := assigned
	idle.Now, idle.Lateness = old, eventtime.Lateness{}
	first.Heartbeat.Tasks = append(tasks, status.Task{Alias: lines(1), State: "running", EventTime: &eventtime.Progress{Now: old, Since: began, Quiet: began, Assigned: &idle}})
	first.Heartbeat.Tasks[1].OpenWindows = 2417
	d.Lost = []cluster.LostTuples{{Operator: "split", Late: 1311, DroppedLate: 40}}
	return d
}

// Time shows how far event time has come in each operator, the task that holds it back, and how late values come.
func TestTime(t *testing.T) {
	s := newStage(t)
	d := timed()
	s.Answer("askback.api.view.describe", d)
	out, _, err := s.run(t.Context(), "time", "words")
	if err != nil {
		t.Fatal(err)
	}
	want := `OPERATOR  EVENT TIME                 BEHIND  LATE
lines     2026-12-01 08:00:48.0 UTC  72 s    –                  lines.1 is idle, and has emitted nothing for 60 s
split     none yet                   –       1,311, 40 dropped  waits: split.1 sends no heartbeats
count     none yet                   –       –                  waits: split.1 sends no heartbeats
open windows: split 2,417

ASSIGNED BY  BOUND  CAME LATER  99 % WITHIN  99.9 % WITHIN  ALL WITHIN
clock        3s     1,204       5.2s         12s            23s
`
	out = regexp.MustCompile(` for 6\d s`).ReplaceAllString(out, " for 60 s") // on a busy machine it is a little more
	if out != want {
		t.Errorf("got\n%s\nwant\n%s", out, want)
	}

	out, _, err = s.run(t.Context(), "time", "words", "--json")
	var got view.EventTime
	if err != nil || json.Unmarshal([]byte(out), &got) != nil || len(got.Operators) != 3 || len(got.Tasks) != 7 || len(got.Clocks) != 1 {
		t.Fatalf("%v\n%s", err, out)
	}
	split := got.Tasks[2]
	if split.Task.String() != "split.0" || split.LeastInput != "lines.1>split.0" || split.InputBehindSeconds != 72 || split.Cause != eventtime.Idle || split.Culprit.String() != "lines.1" {
		t.Errorf("split.0: %+v", split)
	}

	for want, change := range map[string]func(*cluster.Description){
		"has no event time yet: a step with AssignTime": func(d *cluster.Description) { *d = standin.Description() },
		"has come to its end\nlate tuples: split 1,311": func(d *cluster.Description) { d.Record.Status, d.Workers = cluster.Completed, nil },
		"clock        3s     1,204       5.2s": func(d *cluster.Description) {
			assigned := d.Workers[0].Heartbeat.Tasks[0].EventTime.Assigned
			d.Record.Status, d.Record.Totals, d.Workers = cluster.Completed, []cluster.OperatorTotals{{Operator: "lines", Assigned: assigned}, {Operator: "split"}}, nil
		},
	} {
		s, d := newStage(t), timed()
		change(&d)
		s.Answer("askback.api.view.describe", d)
		if out, _, err := s.run(t.Context(), "time", "words"); err != nil || !strings.Contains(out, want) {
			t.Errorf("%v: %q is not in\n%s", err, want, out)
		}
	}
}
