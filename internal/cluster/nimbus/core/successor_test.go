package core_test

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// Two handovers that come to their first step at the same moment must not take the same free slots.
func TestSuccessorsShareNoSlot(t *testing.T) {
	other := func(q *cluster.SubmitRequest) *cluster.SubmitRequest {
		q.Spec.Name = "other"
		return q
	}
	h := newHanding(t, program("a", 1), "a", "b", "c")
	h.must(h.ask(other(program("a", 1))))
	h.pass(time.Second)
	h.must(h.upgrade(program("b", 2)))
	h.must(h.upgrade(other(program("b", 2))))
	h.until(lifecycle.Writing)
	for _, p := range h.record().Successor().Placement {
		for _, q := range h.core.Record("other").Successor().Placement {
			if p.Supervisor == q.Supervisor && p.Slot == q.Slot {
				t.Errorf("both are placed in %s/%d", p.Supervisor, p.Slot)
			}
		}
	}
}

// A supervisor that has not heard of the end of the probation starts a worker on probation again, which reads the store.
func TestStoreWaitsForSupervisors(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.must(h.upgrade(program("b", 2)))
	h.ends("")
	h.rooted, h.fault = true, func(_ *cluster.Record, b *cluster.Heartbeat) {
		if b.Slot.Supervisor == "b" {
			b.Revision--
		}
	}
	if h.pass(time.Second); len(h.deletable()) > 0 {
		t.Errorf("%v are to be deleted while a worker is on probation", h.deletable())
	}
	h.fault = nil
	if h.pass(time.Second); len(h.deletable()) != 1 {
		t.Errorf("%v are to be deleted, want the store", h.deletable())
	}
}
