package streamtest

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/status"
)

// SetMaxSteps sets after how many steps a run is taken for one that never comes to rest, until the returned function is
// called.
func SetMaxSteps(n int) (restore func()) {
	was := maxSteps
	maxSteps = n
	return func() { maxSteps = was }
}

// CopyOf is copyOf.
func CopyOf[T any](v T) T { return copyOf(v) }

// Everywhere is KillEverywhere for a test that is expected to fail.
func Everywhere(t testing.TB, test func(t testing.TB, h *Harness)) { everywhere(t, test, nil) }

// OpenWindows returns how many windows the tasks of an operator report as open.
func (h *Harness) OpenWindows(name string) (n int) {
	h.t.Helper()
	for _, s := range h.find(name) {
		var t status.Task
		s.live.core.Measure(&t)
		n += t.OpenWindows
	}
	return n
}

// Lateness returns the sum of what a task's steps have counted behind their watermark.
func (h *Harness) Lateness(name string) eventtime.Lateness {
	h.t.Helper()
	a := h.find(name)[0].live.core.EventTime().Assigned
	return a.Lateness
}

// Jump moves the clock without a snapshot, as a crash and a long stop do.
func (h *Harness) Jump(d time.Duration) { h.now = h.now.Add(d) }
