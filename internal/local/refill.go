package local

import (
	"fmt"
	"log/slog"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

// A job whose state is all a cache goes to its restore point by itself if it cannot go on from its log. Its sources
// then read or copy what it lacks, and its mirrors write the difference.

// mayRefill reports whether that would mend the error of a run.
func (r *run) mayRefill(err error) bool {
	if err == nil || !r.keeps() || !r.resumes || r.unreplayed != nil {
		return false
	}
	life := r.log.Life()
	return life.Cache && life.Point != nil && failure.CauseOf(err).NeedsRestore()
}

func (r *run) tellRefill(why lifecycle.Reason) {
	cause := string(why)
	if r.unreplayed != nil {
		cause += " (" + status.OneLine(r.unreplayed) + ")"
	}
	const text = "%s, and the last run has left no savepoint. The job has only tables that it can copy again, " +
		"so it goes on from its restore point, and its mirrors correct their targets"
	r.onNotice(slog.LevelWarn, "state", fmt.Sprintf(text, cause))
}

// tellGone tells what a source loses in a restore. One that copies its tables again loses nothing.
func (r *run) tellGone(text string) {
	if !r.isCache {
		r.onNotice(slog.LevelWarn, "input", text)
	}
}
