package lifecycle

import (
	"testing"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// forked returns the view of a source with two branches: a sink that has a value, and a step.
func forked() (v *View, source, step *status.Task) {
	v = new(View)
	for _, name := range []string{"source", "step", "sink"} {
		alias := msgid.Alias{Operator: name}
		v.Tasks = append(v.Tasks, status.Task{Alias: alias, State: status.Running, Probation: true})
	}
	v.Next = v.Reports
	v.Tasks[0].Feeds = []string{"step", "sink"}
	v.Tasks[2].Eager, v.Tasks[2].FirstTuple = true, status.FirstPassed
	return v, &v.Tasks[0], &v.Tasks[1]
}

// committedAt steps a machine whenever it asks for that, and returns when it commits.
func committedAt(t *testing.T, s State, v *View) Millis {
	t.Helper()
	var m Machine
	for now := Millis(0); ; {
		d := m.Step(now, s, v)
		if d.Do == Commit {
			return now
		}
		if d.Do != Wait || d.Wake <= now {
			t.Fatalf("at %d ms: %+v", now, d)
		}
		now = d.Wake
	}
}

func TestProbationWaitsForFirstTuples(t *testing.T) {
	for name, c := range map[string]struct {
		change func(source, step *status.Task)
		want   Millis
	}{
		"the step has passed it": {func(_, step *status.Task) { step.FirstTuple = status.FirstPassed }, 0},
		"it never arrives":       {func(_, _ *status.Task) {}, quietProbation},
		"the step gets none":     {func(source, _ *status.Task) { source.Feeds = []string{"sink"} }, 0},
		"an old report":          {func(source, _ *status.Task) { source.Feeds = nil }, quietProbation},
		"the source waits too":   {func(source, _ *status.Task) { source.Eager = true }, 0},
		"the step is busy": {func(_, step *status.Task) {
			step.FirstTuple = status.FirstRunning
		}, longestProbation},
		"an outage": {func(_, step *status.Task) {
			step.FirstTuple, step.Problem = status.FirstRunning, &health.Problem{Kind: health.Outage}
		}, quietProbation},
	} {
		v, source, step := forked()
		c.change(source, step)
		got := committedAt(t, State{phase: Starting}, v)
		if got != c.want {
			t.Errorf("%s: the commit is at %d ms, want %d", name, got, c.want)
		}
	}
}

func TestSlowFirstTupleCostsNoUpgrade(t *testing.T) {
	v, _, step := forked()
	step.FirstTuple, v.Patience = status.FirstRunning, longestProbation/2
	got := committedAt(t, State{goal: ToMove, phase: Cutting, attempt: 1}, v)
	if got != v.Patience {
		t.Errorf("the commit is at %d ms", got)
	}
}

// On a busy host the tuple at which the last program has failed may take seconds to reach its step.
func TestProbationAfterParkingWaitsForTuplesOnTheirWay(t *testing.T) {
	for name, c := range map[string]struct {
		change func(source, step *status.Task)
		want   Millis
	}{
		"it is on its way":       {func(_, _ *status.Task) {}, longestProbation},
		"the step has passed it": {func(_, step *status.Task) { step.FirstTuple = status.FirstPassed }, parkedProbation},
		"the step gets none":     {func(source, _ *status.Task) { source.Feeds = []string{"sink"} }, parkedProbation},
		"the source waits too":   {func(source, _ *status.Task) { source.Eager = true }, parkedProbation},
		"an outage": {func(_, step *status.Task) {
			step.FirstTuple, step.Problem = status.FirstRunning, &health.Problem{Kind: health.Outage}
		}, parkedProbation},
	} {
		v, source, step := forked()
		c.change(source, step)
		got := committedAt(t, State{goal: ToMove, phase: Cutting, attempt: 1, parked: "step"}, v)
		if got != c.want {
			t.Errorf("%s: the commit is at %d ms, want %d", name, got, c.want)
		}
	}
}
