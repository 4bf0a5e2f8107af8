package wordcheck

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/msgid"
)

// A log that takes nothing is told once, whatever tasks say about it, and its end is told.
func TestWaiting(t *testing.T) {
	var out strings.Builder
	u := &ui{out: &out}
	tell := func(problems ...*askback.Problem) {
		p := askback.Progress{}
		for _, x := range problems {
			p.Tasks = append(p.Tasks, askback.TaskInfo{Problem: x})
		}
		u.progress(p)
	}
	log := func(operator, text string) *askback.Problem {
		return &askback.Problem{Task: msgid.Alias{Operator: operator}, Kind: askback.ProblemLog, Since: time.Now().Add(-3 * time.Second), Text: text}
	}
	tell(nil)
	tell(log("lines", "the disk is full"), log("split", "the disk is full"))
	tell(log("lines", "the log does not answer"))
	tell(log("split", "the log does not answer"))
	tell(nil)
	tell(nil)
	if got, want := out.String(), "waiting   the disk is full\ngoes on   after 3 s\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Only a task that was killed is said to be; the others have the cause.
func TestRecoveryNamesCause(t *testing.T) {
	for _, c := range []struct {
		cause error
		want  string
	}{
		{executor.ErrKilled, "killed    lines.0 (10th incarnation) · restored in"},
		{errors.New("open a.txt: permission denied\nstack"), "restored  lines.0 (10th incarnation) · after: open a.txt: permission denied · restored in"},
	} {
		var out strings.Builder
		u := &ui{out: &out}
		u.recovery(askback.Recovery{Alias: msgid.Alias{Operator: "lines"}, Incarnation: 10, Cause: c.cause})
		if !strings.HasPrefix(out.String(), c.want) {
			t.Errorf("got %q, want %q", out.String(), c.want)
		}
	}
}
