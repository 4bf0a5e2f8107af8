package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
)

func (h *handing) scrub(nonce string) error {
	return h.decided(h.core.Scrub(h.now, &cluster.ScrubRequest{Name: "job", Nonce: nonce}))
}

func TestScrub(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.must(h.scrub("scrub"))
	h.until(lifecycle.Loading)
	if x := h.record().Handover.Export(); !x.NoSamples {
		t.Errorf("the workers are to write %+v", x)
	}
	h.ends("")
	r := h.record()
	if h.must(h.scrub("scrub")); h.record() != r {
		t.Error("the same request has had an effect again")
	}
	h.pass(11 * time.Second)
	if over := h.core.DeletableLogs(); !slices.Contains(over, h.first.Instance) || r.Previous != nil {
		t.Errorf("the logs to delete are %v, and a rollback returns to %+v", over, r.Previous)
	}
}

// The leader of a scrub may end before it has deleted the earlier restore point.
func TestNextLeaderEndsAScrub(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.must(h.save("backup", false))
	read := h.ends("").ID
	before := h.now
	h.must(h.scrub("scrub"))
	h.ends("")
	h.lead()
	h.pass(time.Second)
	earlierJob := h.record().Submitted.Add(-time.Second)
	stores := map[string]time.Time{"point": before, read: before, "upload": h.now, "earlier": earlierJob}
	for id, written := range stores {
		h.core.StoreFound(h.now, core.Store{Topology: "job", ID: id}, written)
	}
	ids := h.deletable()
	isKept := func(id string) bool { return !slices.Contains(ids, id) }
	if isKept("point") || !isKept(read) || !isKept("upload") || !isKept("earlier") {
		t.Errorf("the stores to delete are %v", ids)
	}
}
