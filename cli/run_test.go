package cli

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/msgid"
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
