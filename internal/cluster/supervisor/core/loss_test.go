package core

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// started has a manager start a process.
func started(m *Manager, now time.Time) {
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p"})
	m.Step(now)
}

// The loss by which tasks came to a slot counts for their first start there, and not for one after the supervisor was stopped.
func TestLossCountsOnce(t *testing.T) {
	now := time.Now()
	for lived, counts := range map[time.Time]bool{{}: true, now.Add(-time.Hour): true, now.Add(-time.Second): false} {
		m := NewManager(&fakeEnv{}, fakeSlot, time.Second, true, nil)
		m.LivedUntil(lived)
		w := desire(1, "a")
		w.Placement.Lost = &cluster.Loss{Cause: "a host was silent", DetectedAt: now.Add(-time.Minute)}
		m.Update(w, false)
		started(m, now)
		if lost := m.Run().assignment.Lost; lost != nil != counts {
			t.Errorf("the slot had a process until %v: the loss is %+v", lived, lost)
		}
	}
}

// The status counts the processes that have run out of memory in a row, and has the remedy for the last end.
func TestOOMInARow(t *testing.T) {
	m, now := NewManager(&fakeEnv{}, fakeSlot, time.Second, true, nil), time.Now()
	m.Update(desire(1, "a"), false)
	oom := End{Cause: "OOM-killed", Remedy: "more", OOM: true}
	for _, step := range []struct {
		end  End
		want cluster.OOM
	}{
		{oom, cluster.OOM{Times: 1, After: time.Minute}},
		{oom, cluster.OOM{Times: 2, After: time.Minute}},
		{End{Cause: "exit status 1"}, cluster.OOM{}},
	} {
		started(m, now)
		now = now.Add(time.Minute)
		m.Exited(now, step.end)
		if p := m.Status(); p.OOM != step.want || p.Remedy != step.end.Remedy {
			t.Errorf("after %+v: %+v", step.end, p)
		}
	}
}

// A worker learns from its assignment that the topology was activated after a failure.
func TestRevivalsReachTheWorker(t *testing.T) {
	w := desire(1, "a")
	w.Record.Revivals = 2
	if a := w.Assignment(nil); a.Revivals != 2 {
		t.Errorf("the assignment has %d revivals", a.Revivals)
	}
}
