package core_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

func withPoints(letter string, plan uint64) *cluster.SubmitRequest {
	q := program(letter, plan)
	q.Spec.Points.Keep = true
	return q
}

func (h *handing) point() string {
	h.t.Helper()
	h.until(lifecycle.Draining)
	h.until("")
	return h.record().Point.ID
}

func TestRestorePointIsReplaced(t *testing.T) {
	h := newHanding(t, withPoints("a", 1), "a", "b")
	first := h.point()
	if h.pass(30 * time.Minute); h.record().Point.ID != first || len(h.deletable()) > 0 {
		t.Fatalf("while nothing changes: %+v, to delete %v", h.record().Point, h.deletable())
	}
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) { b.Tasks[0].Consumed += 1000 }
	second := h.point()
	if len(h.deletable()) > 0 {
		t.Fatalf("before the next is synced: to delete %v", h.deletable())
	}
	h.core.PointsNeedless(h.record(), []string{first})
	if h.pass(time.Second); second == first || !slices.Equal(h.deletable(), []string{first}) || len(h.record().Handovers) > 0 {
		t.Errorf("%+v, to delete %v", h.record(), h.deletable())
	}
}

// A fourth point takes the place of the third. If that is synced, it or those before it must stay.
func TestSyncedRestorePointStays(t *testing.T) {
	for _, late := range []bool{false, true} {
		h := newHanding(t, withPoints("a", 1), "a", "b")
		workLater := func(tuples uint64) {
			h.pass(30 * time.Minute)
			h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) { b.Tasks[0].Consumed += tuples }
		}
		first := h.point()
		workLater(1000)
		h.point()
		checked, needless := h.record(), []string{first, ""} // the job's start is the oldest
		workLater(2000)
		h.until(lifecycle.Draining)
		if !late {
			h.core.PointsNeedless(checked, needless)
		}
		h.until("")
		if late {
			h.core.PointsNeedless(checked, needless)
		}
		h.pass(time.Second)
		if len(h.record().Point.Before) == 0 {
			t.Errorf("checked late %v: only the newest point is left", late)
		}
	}
}

func TestRestoreFromThePointBefore(t *testing.T) {
	h := newHanding(t, withPoints("a", 1), "a", "b")
	first := h.point()
	h.pass(30 * time.Minute)
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) { b.Tasks[0].Consumed += 1000 }
	damaged := h.point()
	h.must(h.decided(h.core.Restore(h.now, &cluster.RestoreRequest{Name: "job", Nonce: "n"})))
	h.core.PointsNeedless(h.record(), []string{damaged})
	if told := h.ends("").Findings; h.record().Start.ID != first || len(told) != 1 {
		t.Errorf("from %+v, want %s; told %q", h.record().Start, first, told)
	}
}

func TestRestoreFromTheStart(t *testing.T) {
	restore := func(h *handing) error {
		return h.decided(h.core.Restore(h.now, &cluster.RestoreRequest{Name: "job", Nonce: "n"}))
	}
	without := newHanding(t, program("a", 1), "a", "b")
	without.refuses(restore(without), "no restore point")

	h := newHanding(t, withPoints("a", 1), "a", "b")
	h.must(restore(h))
	h.ends("")
	if r := h.record(); r.Instance == h.first.Instance || r.Status != cluster.Active || r.Start.ID != "" || r.Point.ID != "" {
		t.Errorf("%+v from %+v", r, r.Start)
	}
	h.rooted = true
	id := h.point()
	h.core.PointsNeedless(h.record(), []string{""})
	if h.pass(time.Second); id == "" || len(h.record().Point.Before) > 0 || slices.Contains(h.deletable(), "") {
		t.Errorf("%+v, to delete %q", h.record().Point, h.deletable())
	}
}

func TestRestorePointGivesUp(t *testing.T) {
	for name, harm := range map[string]func(*handing){
		"savepoint": func(h *handing) { h.must(h.save("s", false)) },
		"upgrade":   func(h *handing) { h.must(h.upgrade(withPoints("b", 2))) },
		"resume": func(h *handing) {
			q := withPoints("b", 1)
			q.Resume = true
			h.must(h.ask(q))
		},
		"rebalance": func(h *handing) {
			h.must(h.decided(h.core.Rebalance(h.now, &cluster.RebalanceRequest{Name: "job", Workers: 1})))
		},
		"no drain": func(h *handing) {
			h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) { b.Tasks[0].QuiescePositions, b.Tasks[0].Queued = 0, 1 }
			h.pass(6 * time.Second)
		},
		"no room": func(h *handing) {
			h.core.Prepared(core.Store{Topology: "job", ID: h.record().Handover.ID}, errors.New("no room"))
			w := h.core.Decide(h.now)[0]
			if h.write(&w); len(w.Events) != 1 || !strings.Contains(w.Events[0].Text, "no room") {
				h.t.Errorf("events %v", w.Events)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHanding(t, withPoints("a", 1), "a", "b")
			if h.until(lifecycle.Preparing); name != "no room" {
				h.until(lifecycle.Draining)
			}
			id := h.record().Handover.ID
			harm(h)
			if r := h.record(); r.Handover.Is(cluster.ForPoint) || r.Point.ID != "" || len(r.Handovers) > 0 || !slices.Equal(h.deletable(), []string{id}) {
				t.Errorf("%+v, to delete %v", r, h.deletable())
			}
		})
	}
}

// A store that the state outgrows is no reason to warn: the next one is larger.
func TestRestorePointOutgrowsItsStore(t *testing.T) {
	const room = 8 << 20
	q := withPoints("a", 1)
	q.Spec.Points.Every = time.Minute
	h := newHanding(t, q, "a", "b")
	h.until(lifecycle.Draining)
	h.core.PointHasRoom(core.Store{Topology: "job", ID: h.record().Handover.ID}, room)
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) {
		if b.Export != nil {
			b.Export.Error, b.Export.Full = "no room", true
		}
	}
	h.until("")
	if got := h.core.Outgrown("job"); got != room || h.published(cluster.CheckpointError, "restore point") {
		t.Fatalf("outgrown: %d, want %d; events %v", got, room, h.events)
	}
	h.fault = nil
	if id := h.point(); id == "" || h.core.Outgrown("job") != 0 {
		t.Errorf("restore point %q, outgrown: %d", id, h.core.Outgrown("job"))
	}
}

func TestRestoreOfAFailedTopology(t *testing.T) {
	h := newHanding(t, withPoints("a", 1), "a", "b")
	restore := func(nonce string, dry bool) error {
		return h.decided(h.core.Restore(h.now, &cluster.RestoreRequest{Name: "job", Nonce: nonce, DryRun: dry}))
	}
	id, refusal := h.point(), "no step takes it"
	h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
		if r.Instance == h.first.Instance {
			b.Tasks[0].State, b.Tasks[0].Error = status.Failed, "the input is gone"
			b.Tasks[0].Failure = &status.Failure{Task: b.Tasks[0].Alias, Kind: failure.InputGone}
		} else if b.Import != nil {
			b.Import.Refused, b.Import.Findings = refusal, []string{"a loss"}
		}
	}
	h.pass(time.Second)
	h.must(restore("refused", false))
	h.ends(refusal)
	refusal = ""
	h.must(restore("dry", true))
	found := h.ends("").Findings
	if r := h.record(); r.Instance != h.first.Instance || r.Status != cluster.Failed || !strings.Contains(r.Reason, "askback restore job") || len(found) != 1 {
		t.Fatalf("after a refusal and a dry run: %+v", r)
	}
	h.must(restore("real", false))
	h.until(cluster.Restoring)
	h.lead()
	h.ends("")
	r := h.record()
	if h.must(restore("real", false)); h.record() != r || r.Status != cluster.Active || r.Start.ID != id || !r.Start.Choices.Restore || r.Previous != nil {
		t.Errorf("%+v from %+v", r, r.Start)
	}
	h.rooted = true
	if h.pass(11 * time.Second); h.record().Start != nil || slices.Contains(h.deletable(), id) {
		t.Errorf("when it has settled: %+v, to delete %v", h.record().Start, h.deletable())
	}
}
