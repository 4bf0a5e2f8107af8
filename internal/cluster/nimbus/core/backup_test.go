package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
)

func (h *handing) backUp(nonce string, stop bool) {
	q := &cluster.SavepointRequest{Name: "job", Nonce: nonce, Stop: stop, Every: time.Hour}
	h.must(h.decided(h.core.Savepoint(h.now, q)))
}

func (h *handing) endSavepoint(nonce, failed string) {
	h.must(h.decided(h.core.EndSavepoint(h.now, &cluster.EndSavepointRequest{Name: "job", Nonce: nonce, Failed: failed})))
}

func TestSavepointIsListedWithItsFile(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	lists := func(whole ...bool) {
		t.Helper()
		d, err := h.core.Describe(h.now, "job")
		h.must(err)
		if got := d.Record.Ended(); !slices.EqualFunc(got, whole, func(r cluster.HandoverResult, whole bool) bool { return whole == (r.Failed == "") }) {
			t.Fatalf("it lists %+v, want as whole: %v", got, whole)
		}
	}
	h.backUp("slow", false)
	stored := h.ends("")
	for range 3 {
		h.pass(10 * time.Second)
		lists()
		h.core.Fetched(h.now, core.Store{Topology: "job", ID: stored.ID})
	}
	h.pass(20 * time.Second) // as if its command were killed
	lists(false)
	h.endSavepoint("slow", "")
	lists(true)

	h.backUp("full", false)
	h.ends("")
	h.endSavepoint("full", "no space left")
	lists(true, false)
	h.must(h.upgrade(program("b", 2)))
	h.ends("")
	if got := h.core.List(h.now).Topologies[0].Backup; got != (cluster.Backup{At: stored.At, Every: time.Hour}) {
		t.Errorf("the last backup is %+v, want that of %v", got, stored.At)
	}
}

func TestInterruptedSavepoint(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	for _, step := range []cluster.HandoverStep{lifecycle.Preparing, lifecycle.Writing, lifecycle.Draining, lifecycle.Cutting, lifecycle.Storing} {
		h.backUp(string(step), true)
		h.until(step)
		h.endSavepoint("another", "not mine")
		h.endSavepoint(string(step), "interrupted")
		if r := h.record(); r.Lifecycle().Busy() || r.Stopped || !slices.Contains(h.deletable(), h.ends("interrupted").ID) {
			t.Errorf("while %s: it is %+v; to delete: %v", step, r, h.deletable())
		}
	}
}
