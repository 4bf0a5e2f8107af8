package main

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// load describes a topology whose split waits for count, after its tasks have processed so many tuples. Another operator has a problem.
func load(tuples uint64) map[string]*cluster.Description {
	task := func(operator string, uses ...activity.Use) status.Task {
		return status.Task{Alias: msgid.Alias{Operator: operator}, Consumed: tuples, Emitted: 2 * tuples, Activity: uses}
	}
	d := &cluster.Description{Workers: []cluster.WorkerStatus{{Heartbeat: &cluster.Heartbeat{Tasks: []status.Task{
		task("quiet", activity.Use{Kind: activity.Idle, Share: 1}),
		task("split", activity.Use{Kind: activity.Busy, Share: 0.3}, activity.Use{Kind: activity.Credit, Of: "count", Share: 0.7}),
		task("count", activity.Use{Kind: activity.Busy, Share: 0.9}, activity.Use{Kind: activity.Idle, Share: 0.1}),
		task("stuck", activity.Use{Kind: activity.Idle, Share: 1}),
	}}}}, Problems: []health.Problem{{Task: msgid.Alias{Operator: "stuck"}, Kind: health.Call, Text: "has not \x1b[2Jreturned"}}}
	for _, t := range d.Workers[0].Heartbeat.Tasks {
		d.Workers[0].Tasks = append(d.Workers[0].Tasks, t.Alias)
		d.Record.Spec.Operators = append(d.Record.Spec.Operators, cluster.Operator{Name: t.Alias.Operator, Parallel: 1})
	}
	return map[string]*cluster.Description{"words": d}
}

// What hurts is first: problems, then bottlenecks, then those that wait for them.
func TestTop(t *testing.T) {
	v := view.OfTop(load(1000), load(4000), 2*time.Second)
	var b strings.Builder
	if err := writeTop(&b, v); err != nil {
		t.Fatal(err)
	}
	const want = `TOPOLOGY  OPERATOR  TASKS  IN/S   OUT/S  AWAITED  TIME OF ITS TASKS
words     stuck     1      1,500  3,000  0 %      has not �[2Jreturned · idle 100 %
words     count     1      1,500  3,000  70 %     busy 90 %, idle 10 %
words     split     1      1,500  3,000  0 %      waits for credit of count 70 %, busy 30 %
words     quiet     1      1,500  3,000  0 %      idle 100 %
`
	if b.String() != want {
		t.Errorf("%s\nwant\n%s", b.String(), want)
	}
}

// A terminal of any size gets no more than fits, and no colours if the user wants none.
func TestTopFits(t *testing.T) {
	v := view.OfTop(nil, load(1), time.Second)
	for _, plain := range []bool{true, false} {
		look := top{plain: plain}
		for width := range 120 {
			for height := range 8 {
				frame := look.frame(v, width, height)
				text := strings.NewReplacer(home, "", "\x1b[K", "", endScreen, "", bold, "", red, "", normal, "").Replace(frame)
				if n := strings.Count(text, "\n"); n > max(0, height-1) {
					t.Fatalf("%d×%d: %d lines", width, height, n)
				}
				for line := range strings.SplitSeq(text, "\r\n") {
					if len([]rune(line)) > width || strings.Contains(line, "\x1b") {
						t.Fatalf("%d×%d: %q", width, height, line)
					}
				}
				if plain == strings.Contains(frame, normal) && height > 1 {
					t.Fatalf("%d×%d: plain is %v: %q", width, height, plain, frame)
				}
			}
		}
	}
}
