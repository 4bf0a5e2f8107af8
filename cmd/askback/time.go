package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/eventtime"

	"github.com/spf13/cobra"
)

func timeCommand() *cobra.Command {
	o := &oneTopology{
		use: "time NAME", short: "Show how far event time has come, and what holds it back",
		long: `Time shows the event time of each operator: that of its slowest task. A window is closed, and its results are emitted, when event
time has reached its end, so results that do not come are waiting for it.

BEHIND is the lag behind the task that is furthest. Where event time is stuck the last column names the task that it waits
for, at the beginning of the chain, and why: the task is idle, has had no value, is held back by backpressure, is being restored.
A source that is idle holds event time back unless it is declared with IdleAfter. LATE counts the tuples that came after their
window was closed, and how many of these were dropped. The open windows of an operator are those of all keys.

Below that are the steps that assign event time (AssignTime), with their bound: how late a value may come. Values that come later
are counted in each task, by how late they were, so the command can say which bound would have caught them. With a longer bound
fewer values are late, and results come later by as much.`,
		example: `  askback time clicks
  askback time clicks --json | jq '.tasks[] | select(.cause == "idle") | .culprit'`,
	}
	o.run = func(ctx context.Context, s *session, args []string) error {
		d, err := s.Describe(ctx, args[0])
		if err != nil {
			return err
		}
		now := time.Now()
		return s.print(view.OfEventTime(d, now), func() { writeTime(s, d, now) })
	}
	return o.command()
}

func writeTime(s *session, d *cluster.Description, now time.Time) {
	operators := view.Standings(d, now)
	switch {
	case d.Record.Status == cluster.Completed:
		s.say("%s is completed: event time has come to its end", d.Record.Spec.Name)
		s.mention("%s", lostText(d.Lost))
		writeClocks(s, operators)
		return
	case operators == nil:
		s.say("%s has no event time yet: a step with AssignTime gives values their time, and its tasks must have begun", d.Record.Spec.Name)
		writeWindows(s, d)
		return
	}
	var rows [][]string
	for i := range operators {
		o := &operators[i]
		row := []string{o.Name, momentText(&o.Standing), "", "", o.Sentence(now)}
		if o.Behind > 0 {
			row[2] = span(o.Behind)
		}
		if l := cluster.LostOf(d.Lost, o.Name); l.Late > 0 {
			row[3] = fmt.Sprintf("%s, %s", numeral.Grouped(l.Late), lateText(l.Late, l.DroppedLate))
		}
		rows = append(rows, row)
	}
	s.table([]string{"OPERATOR", "EVENT TIME", "BEHIND", "LATE", ""}, rows)
	writeWindows(s, d)
	writeClocks(s, operators)
}

// writeWindows writes how many windows are open in the operators that have some.
func writeWindows(s *session, d *cluster.Description) {
	var texts []string
	open := view.OpenWindows(d)
	for _, operator := range slices.Sorted(maps.Keys(open)) {
		texts = append(texts, operator+" "+numeral.Grouped(open[operator]))
	}
	s.mention("open windows: %s", strings.Join(texts, ", "))
}

// writeClocks writes the ledger of late values of each step that assigns event time.
func writeClocks(s *session, operators []eventtime.Operator) {
	var clocks [][]string
	for i := range operators {
		if a := operators[i].Assigned; a != nil {
			row := []string{a.Step, a.Bound.String(), numeral.Grouped(a.Behind), "", "", ""}
			if a.Ahead > 0 {
				row = append(row, numeral.Grouped(a.Ahead)+" too far ahead: they did not move event time")
			}
			if a.Behind > 0 {
				row[3], row[4], row[5] = a.Catch99.String(), a.Catch999.String(), a.CatchAll.String()
			}
			clocks = append(clocks, row)
		}
	}
	s.section([]string{"ASSIGNED BY", "BOUND", "CAME LATER", "99 % WITHIN", "99.9 % WITHIN", "ALL WITHIN"}, clocks)
}

// momentText writes how far event time has come, in UTC; "" where there is no event time.
func momentText(s *eventtime.Standing) string {
	switch {
	case s.Now == eventtime.None && s.Cause == "":
		return ""
	case s.Now == eventtime.None:
		return "none yet"
	case s.Now == eventtime.End:
		return "ended"
	}
	return s.Now.Time().Format("2006-01-02 15:04:05.0 MST")
}
