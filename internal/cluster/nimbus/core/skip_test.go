package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

// A supervisor of an earlier release does not tell its workers what to skip.
func TestSkipNeedsTheSupervisor(t *testing.T) {
	const tuple = "count.0:42:9f3a1c07b2e4"
	h := newHanding(t, parking("a", 1), "a", "b")
	its, other := h.first.Placement[0], h.first.Placement[1]
	task := its.Tasks[0]
	h.state[task], h.failure[task] = status.Failed, &status.Failure{Task: task, Skip: tuple}
	h.outdated = its.Supervisor
	h.pass(time.Second)
	skip := func() error { return h.decided(h.core.Skip(h.now, &cluster.SkipRequest{Name: "job", Tuple: tuple})) }
	h.refuses(skip(), "supervisor "+its.Supervisor+" has yet to be started with this release")

	h.lead()
	if skip() == nil {
		t.Fatal("a new leader agrees before it has heard the supervisors")
	}

	h.outdated, h.silent[its.Supervisor] = other.Supervisor, true // the task moves there
	h.pass(3 * time.Second)
	h.refuses(skip(), "supervisor "+other.Supervisor+" has yet to be started with this release")
	if r := h.record(); r.Status != cluster.Failed || len(r.Skips) > 0 {
		t.Fatalf("after the refusals it is %s, and skips %q", r.Status, r.Skips)
	}

	h.outdated, h.silent[its.Supervisor] = its.Supervisor, false // the task has left it
	h.pass(time.Second)
	h.must(skip())
	if r := h.record(); r.Status != cluster.Active || !slices.Equal(r.Skips, []string{tuple}) {
		t.Errorf("it is %s, and skips %q", r.Status, r.Skips)
	}
}
