package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/testkit/must"
)

func TestErrorsOfEarlierReleasesArePrivate(t *testing.T) {
	const where = `operator "out", task out.0 `
	const text = where + "could not go on: card 4111"
	task := status.Task{
		Error: text, LogError: text, Problem: &health.Problem{Text: text}, Failure: &status.Failure{Cause: text},
	}
	for _, message := range []interface{ Mark() }{
		&Heartbeat{Tasks: []status.Task{task}, Export: &ExportStatus{Error: text}},
		&Heartbeat{Import: &ImportStatus{Refused: text, Findings: []string{text}}},
		&Event{Kind: TaskFailed, Text: "FAILED: " + text, Failure: &status.Failure{Cause: text}},
		&Event{Kind: TaskRecovered, Text: text, Recovery: &Recovery{Cause: text}},
		&Event{Kind: StatusChanged, Text: "failed: " + text},
	} {
		message.Mark()
		marked := must.Get(json.Marshal(message))
		open := string(withhold.JSON(marked))
		if strings.Contains(open, "4111") || !strings.Contains(open, "task out.0 "+withhold.Note) {
			t.Errorf("the role view reads %s", open)
		}
		if whole := withhold.Reveal(string(marked)); !strings.Contains(whole, "out.0 could not go on: card 4111") {
			t.Errorf("the role operate reads %s", whole)
		}
	}
}
