package upgrade

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/must"
)

func TestUnmarkedErrorsArePrivate(t *testing.T) {
	const text = `operator \"out\", task out.0 could not go on: card 4111`
	for _, event := range []string{
		`{"kind":"task-failed","text":"FAILED: ` + text + `","failure":{"cause":"` + text + `"}}`,
		`{"kind":"recovered","text":"` + text + `","recovery":{"cause":"` + text + `","missed":18446744073709551615}}`,
		`{"kind":"status","text":"failed: ` + text + `","failure":null}`,
	} {
		marked := must.Get(Event([]byte(event)))
		open := string(withhold.JSON(marked))
		if strings.Contains(open, "4111") || !strings.Contains(open, "task out.0 "+withhold.Note) {
			t.Errorf("the role view reads %s", open)
		}
		whole := withhold.Reveal(string(marked))
		for _, part := range []string{text, "18446744073709551615"} {
			if strings.Count(whole, part) != strings.Count(event, part) {
				t.Errorf("the role operate reads %s", whole)
			}
		}
	}
}

func TestOtherEventsStayPublic(t *testing.T) {
	for _, event := range []string{
		`{"kind":"task-failed","text":"in the open","marked":true}`,
		`{"kind":"status","text":"in the open"}`,
	} {
		if open := withhold.JSON(must.Get(Event([]byte(event)))); !strings.Contains(string(open), "in the open") {
			t.Errorf("the role view reads %s", open)
		}
	}
}
