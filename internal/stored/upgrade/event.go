package upgrade

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/askback/askback/internal/base/withhold"
)

// An object is one level of JSON.
type object map[string]json.RawMessage

// Event returns a cluster's stored event in the present form. Events up to format 7 do not mark what is private in an
// error, so all of each error becomes private, except where it has happened.
func Event(data []byte) ([]byte, error) {
	var head struct {
		Kind, Text string
		Marked     bool
	}
	if err := json.Unmarshal(data, &head); err != nil || head.Marked {
		return data, err
	}
	event := object{"marked": json.RawMessage("true")}
	if err := json.Unmarshal(data, &event); err != nil || event == nil {
		return data, err
	}
	if isError(head.Kind, head.Text) {
		event.markPrivate("text")
	}
	for _, name := range []string{"failure", "recovery"} {
		var part object
		if json.Unmarshal(event[name], &part) != nil {
			continue
		}
		part.markPrivate("cause")
		event[name], _ = json.Marshal(part) // it was JSON
	}
	return json.Marshal(event)
}

// isError reports whether the text of an event may quote an error.
func isError(kind, text string) bool {
	switch kind {
	case "task-failed", "unhealthy", "healthy", "recovered", "checkpoint-failing", "warning",
		"worker-exited", "worker-fenced", "worker-lost":
		return true
	case "status":
		return strings.HasPrefix(text, "failed: ")
	}
	return false
}

// errorPlace matches the beginning of an error that says where it has happened.
var errorPlace = regexp.MustCompile(`^(?:(?:failed|FAILED|failed, and is restarted): )?` +
	`(?:operator "[\w-]+"(?:, step "[\w-]+")?, task [\w-]+\.\d+ ` +
	`(?:` + withhold.AtTuple + ` [\w.:-]+>[\w.-]+#\d+ )?)?`)

// markPrivate marks the text of a field as private, except its errorPlace.
func (o object) markPrivate(field string) {
	var text string
	if json.Unmarshal(o[field], &text) != nil {
		return
	}
	public := errorPlace.FindString(text)
	private := withhold.Private(withhold.Passwords(text[len(public):]))
	o[field], _ = json.Marshal(public + private) // a string
}
