package cluster

import (
	"regexp"
	"strings"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/status"
)

// A submitted program keeps its Askback for as long as it runs, and events are stored. Earlier releases
// do not mark what is private in an error, so nimbus takes all of their errors for private.

// Mark marks the errors in a heartbeat of an earlier release.
func (b *Heartbeat) Mark() {
	if b.Marked {
		return
	}
	b.Marked = true
	for i := range b.Tasks {
		t := &b.Tasks[i]
		markWhole(&t.Error, &t.LogError)
		markFailure(t.Failure)
		if t.Problem != nil {
			markWhole(&t.Problem.Text)
		}
	}
	for i := range b.Standbys {
		markWhole(&b.Standbys[i].Error)
	}
	if b.Export != nil {
		markWhole(&b.Export.Error)
	}
	if b.Import != nil {
		markWhole(&b.Import.Refused)
		for i := range b.Import.Findings {
			markWhole(&b.Import.Findings[i])
		}
	}
}

// Mark marks the errors in an event of an earlier release.
func (e *Event) Mark() {
	if e.Marked {
		return
	}
	e.Marked = true
	switch e.Kind {
	case TaskFailed, TaskUnhealthy, TaskHealthy, TaskRecovered, CheckpointError, Warning,
		WorkerExited, WorkerFenced, WorkerLost:
		markWhole(&e.Text)
	case StatusChanged:
		if strings.HasPrefix(e.Text, "failed: ") {
			markWhole(&e.Text)
		}
	}
	markFailure(e.Failure)
	if e.Recovery != nil {
		markWhole(&e.Recovery.Cause)
	}
}

func markFailure(f *status.Failure) {
	if f != nil {
		markWhole(&f.Cause)
	}
}

// place matches how a text begins that tells where something has happened.
var place = regexp.MustCompile(`^(?:(?:failed|FAILED|failed, and is restarted): )?` +
	`(?:operator "[\w-]+"(?:, step "[\w-]+")?, task [\w-]+\.\d+ ` +
	`(?:` + withhold.AtTuple + ` [\w.:-]+>[\w.-]+#\d+ )?)?`)

// markWhole marks texts as private, but for their place.
func markWhole(texts ...*string) {
	for _, text := range texts {
		public := place.FindString(*text)
		*text = public + withhold.Private(withhold.Passwords((*text)[len(public):]))
	}
}
