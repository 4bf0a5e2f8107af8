package core_test

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

// afflict gives the first instance's tasks of "count" a state, unless they are parked.
func (h *handing) afflict(state status.State) {
	h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
		for i := range b.Tasks {
			if its := &b.Tasks[i]; its.Alias.Operator == "count" && r.Instance == h.first.Instance && r.Parked == "" {
				its.State, its.Parkable, its.QuiescePositions, its.Problem = state, true, 0, &health.Problem{Kind: health.Outage}
			}
		}
	}
}

func TestFailureWithinUpgrade(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.must(h.upgrade(program("b", 2)))
	h.until(lifecycle.Draining)
	unflushed := h.record().Successor().Instance
	h.afflict(status.Failed)
	h.until(lifecycle.Cutting)
	if r := h.record(); r.Handover.Attempt != 1 || r.Successor().Instance == unflushed || r.Parked != "count" {
		t.Errorf("it has %+v", r.Handover)
	}
	if result, r := h.ends(""), h.record(); result.Parked != "count" || r.Parked != "" || !r.Lifecycle().Flush() {
		t.Errorf("it has ended with %+v as %+v", result, r)
	}
}

func TestInspectionEnds(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	if h.core.Inspect(h.now, "job", "") != nil {
		t.Fatal("a question parks a healthy topology")
	}
	h.afflict(status.Restarting)
	h.pass(time.Second)
	for range 3 {
		h.write(h.core.Inspect(h.now, "job", ""))
		if h.pass(8 * time.Second); h.record().Parked != "count" {
			t.Fatal("it is not parked while a user asks")
		}
	}
	if h.pass(3 * time.Second); h.record().Parked != "" {
		t.Error("it stays parked")
	}
	for range 13 {
		h.write(h.core.Inspect(h.now, "job", ""))
		h.fault = nil
		h.pass(5 * time.Second)
	}
	if h.record().Parked != "" {
		t.Error("a user who polls keeps it parked")
	}
}

func TestActivationKeepsHandoverParked(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.afflict(status.Failed)
	h.pass(time.Second)
	h.must(h.save("s", false))
	h.until(lifecycle.Cutting)
	if h.must(h.decided(h.core.Activate(h.now, "job", true))); h.record().Parked != "count" {
		t.Error("the task goes on within the cut")
	}
	if h.ends(""); h.record().Parked != "" {
		t.Error("it stays parked")
	}
}

func TestStoppedStaysParked(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.afflict(status.Failed)
	h.must(h.save("s", true))
	h.ends("")
	h.pass(11 * time.Second)
	q := program("b", 1)
	q.Resume = true
	h.refuses(h.ask(q), "upgrade it, or activate it first")
	h.must(h.upgrade(q))
	h.ends("")
}

func TestFailedJobIsUpgraded(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.afflict(status.Failed)
	h.pass(time.Second)
	h.must(h.upgrade(program("b", 2)))
	if h.ends(""); h.record().Status != cluster.Active {
		t.Errorf("it is %s", h.record().Status)
	}
}

func TestReadParksOnlyWhatItAsks(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.afflict(status.Restarting)
	h.pass(time.Second)
	if h.core.Inspect(h.now, "job", "lines") != nil || h.core.Inspect(h.now, "job", "count") == nil {
		t.Error("a read must park the failing operator that it asks, and no other")
	}
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) {
		for i := range b.Tasks {
			b.Tasks[i].Problem = &health.Problem{Kind: health.Call}
		}
	}
	h.pass(time.Second)
	if h.core.Inspect(h.now, "job", "count") != nil || h.core.Inspect(h.now, "job", "") == nil {
		t.Error("only an upgrade may interrupt a long call")
	}
}
