package cli

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A problem is told after two seconds though tuples move, and again each minute, until it is over, which is told as well.
func TestProblems(t *testing.T) {
	var out strings.Builder
	s := &story{out: &out, err: &out}
	at := func(elapsed, lasts time.Duration) string {
		out.Reset()
		p := askback.Progress{Elapsed: elapsed, Tasks: make([]askback.TaskInfo, 2)}
		p.Tasks[0].Counts.Consumed = uint64(elapsed)
		if lasts >= 0 {
			alias := msgid.Alias{Operator: "count"}
			p.Tasks[1].Problem = &askback.Problem{Task: alias, Kind: askback.ProblemLog, Since: time.Now().Add(-lasts), Text: "the disk is full"}
		}
		s.progress(p)
		return out.String()
	}
	for _, c := range []struct {
		at, lasts time.Duration
		want      string
	}{
		{1 * time.Second, -1, ""}, {2 * time.Second, 0, ""}, {3 * time.Second, time.Second, ""},
		{4 * time.Second, 2 * time.Second, "waiting   the disk is full · for 2 s"}, {5 * time.Second, 3 * time.Second, ""},
		{64 * time.Second, 62 * time.Second, "waiting   the disk is full · for 62 s"},
		{65 * time.Second, -1, "goes on   count.0 after 62 s"}, {66 * time.Second, 0, ""}, {67 * time.Second, -1, ""},
	} {
		if text := at(c.at, c.lasts); !strings.Contains(text, c.want) || strings.Contains(text, " ") != (c.want != "") {
			t.Errorf("at %v, lasts %v: %q, want %q", c.at, c.lasts, text, c.want)
		}
	}
}

// An interrupted run that does not end says why it takes long, and one that ends does not.
func TestStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		s := &story{out: &out, err: &out}
		ended := make(chan struct{})
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		s.stopping(ctx, false, ended)
		if text := out.String(); !strings.Contains(text, "another Ctrl-C") {
			t.Errorf("in silence: %q", text)
		}
		out.Reset()
		close(ended)
		s.stopping(ctx, false, ended)
		if text := out.String(); text != "" {
			t.Errorf("after the end: %q", text)
		}
	})
}

// A task with a warning does not wait, and one that has another problem does not go on.
func TestOneProblemAfterAnother(t *testing.T) {
	var out strings.Builder
	s := &story{out: &out, err: &out}
	for _, kind := range []askback.ProblemKind{askback.ProblemRoom, askback.ProblemLog, askback.ProblemOutage, askback.ProblemRoom, ""} {
		task := askback.TaskInfo{Alias: msgid.Alias{Operator: "count"}}
		if kind != "" {
			task.Problem = &askback.Problem{Task: task.Alias, Kind: kind, Since: time.Now().Add(-toldAfter)}
		}
		s.problems(askback.Progress{Tasks: []askback.TaskInfo{task}})
	}
	var got string
	for line := range strings.Lines(out.String()) {
		got += line[:8]
	}
	if got != "warning waiting waiting warning goes on " {
		t.Error(out.String())
	}
}

// Only the drain's own savepoint decides whether another plan can follow.
func TestDrainedWithoutSavepoint(t *testing.T) {
	for cause, want := range map[error]string{lifecycle.ErrUnsaved: "needs the same plan", context.Canceled: "may be a changed program"} {
		var out strings.Builder
		s := &story{out: &out, err: &out}
		s.event(askback.Event{Kind: askback.NotSaved, Err: cause})
		err := (&line{drain: true}).ended(s, "job", &askback.Report{Plan: new(topology.Plan), Resumed: true}, nil)
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%v: %v\n%s", cause, err, &out)
		}
	}
}
