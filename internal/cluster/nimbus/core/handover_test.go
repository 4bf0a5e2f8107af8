package core_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A handing is a world with the topology "job", whose workers do at once what a handover asks.
type handing struct {
	*world
	t     *testing.T
	first *cluster.Record
	steps []cluster.HandoverStep                    // that were seen
	fault func(*cluster.Record, *cluster.Heartbeat) // changes a heartbeat
}

// program returns the submission of a program with a plan, whose digest repeats a letter.
func program(letter string, plan uint64) *cluster.SubmitRequest {
	q := request("job", 2)
	q.Nonce, q.Artefact.SHA256, q.Args = "n-"+letter, strings.Repeat(letter, 64), []string{letter}
	q.Spec.Strategy, q.Spec.Operators[0].Log = "backtrack", true
	q.Spec.Plan, q.Spec.Versions = plan, []cluster.Version{{Format: 5, Plan: plan}}
	return q
}

func newHanding(t *testing.T, q *cluster.SubmitRequest, hosts ...string) *handing {
	h := &handing{world: newWorld(t, hosts...), t: t}
	h.report = h.obey
	h.must(h.ask(q))
	h.pass(time.Second)
	h.first = h.record()
	return h
}

func (h *handing) obey(r *cluster.Record, b *cluster.Heartbeat) {
	if x := r.Handover.Export(); x != nil {
		b.Export = &cluster.ExportStatus{ID: x.ID, Ahead: true, Taken: x.Cut, Stored: x.Cut && r.Handover.Step == lifecycle.Storing}
	}
	probation := r.Start != nil && r.Start.Probation
	if probation {
		b.Import = &cluster.ImportStatus{Changes: "all state is kept", Loaded: r.Start.Written}
	}
	for i := range b.Tasks {
		its := &b.Tasks[i]
		if its.Probation, its.Eager = probation, probation; r.Handover.Pauses() || r.Drain != nil {
			its.QuiescePositions = 7
		}
		if r.Drain != nil {
			its.Proven = r.Drain.Trial
		}
	}
	if h.fault != nil {
		h.fault(r, b)
	}
}

func (h *handing) record() *cluster.Record { return h.core.Record("job") }

func (h *handing) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *handing) decided(x *core.Write, _ *cluster.Record, err error) error {
	h.write(x)
	return err
}

func (h *handing) ask(q *cluster.SubmitRequest) error {
	s, _, earlier, err := h.core.Admit(q)
	if err == nil && earlier == nil {
		h.accept(s, "anna")
	}
	return err
}

func (h *handing) upgrade(q *cluster.SubmitRequest) error {
	q.Resume, q.Upgrade = true, true
	return h.ask(q)
}

func (h *handing) rollback(nonce string) error {
	return h.decided(h.core.Rollback(h.now, &cluster.RollbackRequest{Name: "job", Nonce: nonce}))
}

func (h *handing) save(nonce string, stop bool) error {
	return h.decided(h.core.Savepoint(h.now, &cluster.SavepointRequest{Name: "job", Nonce: nonce, Stop: stop}))
}

// until lets time pass until the handover is at a step; "" is its end.
func (h *handing) until(step cluster.HandoverStep) {
	h.t.Helper()
	for range 3000 {
		var at cluster.HandoverStep
		if r := h.record(); r.Handover != nil {
			at = r.Handover.Step
			h.steps = slices.Compact(append(h.steps, at))
		}
		if at == step {
			return
		}
		h.pass(100 * time.Millisecond)
	}
	h.t.Fatalf("never at step %q: %v", step, h.steps)
}

// ends waits for the end of the handover, which must have failed with these words; "": not at all.
func (h *handing) ends(failed string) cluster.HandoverResult {
	h.t.Helper()
	h.until("")
	r := h.record()
	result := r.Handovers[len(r.Handovers)-1]
	if !strings.Contains(result.Failed, failed) || failed == "" && result.Failed != "" {
		h.t.Fatalf("it has ended with %q, want %q", result.Failed, failed)
	}
	return result
}

func (h *handing) refuses(err error, words string) {
	h.t.Helper()
	if refused(err) != cluster.CodeConflict || !strings.Contains(err.Error(), words) {
		h.t.Fatalf("got %v, want a conflict with %q", err, words)
	}
}

func (h *handing) deletable() (ids []string) {
	for _, s := range h.core.DeletableStores() {
		ids = append(ids, s.ID)
	}
	return ids
}

// The next tasks begin with the counts of the savepoint, so nimbus keeps only those that no step takes.
func TestMoveCountsLostTuplesOnce(t *testing.T) {
	for _, c := range []struct {
		operator, changes, heir string
		drop                    []string
	}{
		{"count", "all state is kept", "count", nil},
		{"count", "dropped count (it begins empty)", "", []string{"count"}},
		{"sum", "removed count, added sum", "", nil},
		{"sum", "added sum", "sum", nil}, // count is fused into it
	} {
		h := newHanding(t, program("a", 1), "a", "b")
		h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
			counting := "count"
			if r.Instance != h.first.Instance {
				counting = c.heir
			}
			if b.Import != nil {
				b.Import.Changes = c.changes
			}
			for i := range b.Tasks {
				if b.Tasks[i].Alias == (msgid.Alias{Operator: counting}) {
					b.Tasks[i].Lost = status.Lost{Dead: 3, Dropped: 5, Late: 2, DroppedLate: 1}
				}
			}
		}
		q := program("b", 2)
		q.Spec.Operators[1].Name, q.Spec.Edges[0].To, q.Choices.Drop = c.operator, c.operator, c.drop
		h.must(h.upgrade(q))
		h.ends("")
		h.pass(time.Second)
		if all, _ := h.core.Lost("job"); cluster.SumLost(all) != (cluster.LostTuples{Dead: 3, Dropped: 5, Late: 2, DroppedLate: 1}) {
			t.Errorf("%s: lost %+v", c.changes, all)
		}
	}
}

func TestUpgradeAndRollback(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.lost[msgid.Alias{Operator: "count"}], h.lost[msgid.Alias{Operator: "sum"}] = [4]uint64{3}, [4]uint64{3}
	q := program("b", 2)
	q.Spec.Operators[1].Name, q.Spec.Edges[0].To, q.Choices.Rename = "sum", "sum", map[string]string{"count": "sum"}
	h.must(h.upgrade(q))
	h.until(lifecycle.Loading)
	next := h.record().Successor()
	if _, of, err := h.core.TasksOf(next.WorkerSlot(&next.Placement[0])); err != nil || of.Start.ID != h.record().Handover.ID {
		t.Fatalf("a new worker gets no login for its store: %v", err)
	}
	result := h.ends("")
	if want := []cluster.HandoverStep{lifecycle.Preparing, lifecycle.Writing, lifecycle.Loading, lifecycle.Draining, lifecycle.Cutting}; !slices.Equal(h.steps, want) {
		t.Errorf("steps %v, want %v", h.steps, want)
	}
	r := h.record()
	if r.Instance != next.Instance || r.Job != string(h.first.Instance) || r.Nonce != "n-b" || r.Start.Probation || r.Start.Incarnation != 1 ||
		!slices.Equal(r.Earlier, []cluster.Instance{h.first.Instance}) || h.places("job") != "a/1 b/1" || result.Pause <= 0 || result.Detail != "all state is kept" {
		t.Errorf("it is %+v in %s, with %+v", r, h.places("job"), result)
	}
	if lost, _ := h.core.Lost("job"); len(lost) != 1 || lost[0].Dead != 3 {
		t.Errorf("lost %+v, want the 3 of the earlier plan", lost)
	}
	if h.must(h.upgrade(q)); h.record() != r {
		t.Error("the same request has had an effect again")
	}
	if h.pass(time.Second); len(h.deletable()) > 0 || len(h.core.Programs()) != 2 {
		t.Errorf("stores to delete %v, programs to keep %v", h.deletable(), h.core.Programs())
	}
	h.rooted = true
	if h.pass(11 * time.Second); h.record().Start != nil || !slices.Equal(h.deletable(), []string{result.ID}) || !slices.Equal(h.core.DeletableLogs(), r.Earlier) {
		t.Errorf("when all have snapshots: %+v, to delete %v and %v", h.record().Start, h.deletable(), h.core.DeletableLogs())
	}

	h.rooted = false
	h.must(h.rollback("back"))
	h.ends("")
	if r = h.record(); r.Nonce != "n-a" || r.Args[0] != "a" || r.Job != string(h.first.Instance) || !maps.Equal(r.Start.Choices.Rename, map[string]string{"sum": "count"}) {
		t.Errorf("after the rollback it is %+v from %+v", r, r.Start)
	}
	h.must(h.rollback("back"))
	h.refuses(h.rollback("again"), "no earlier program")
}

// Whatever happens at whichever step, the old instance goes on or the new one does.
func TestHandoverSurvives(t *testing.T) {
	once := func(h *handing, f func(*cluster.Heartbeat, bool)) {
		id := h.record().Handover.ID
		h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
			if is := h.record().Handover; is != nil && is.ID == id {
				f(b, r.Instance == h.first.Instance)
			}
		}
	}
	for name, c := range map[string]struct {
		harm     func(*handing)
		attempts int
	}{
		"another leader": {func(h *handing) { h.lead() }, 1},
		"deactivate":     {func(h *handing) { h.must(h.decided(h.core.Activate(h.now, "job", false))) }, 1},
		"a lost host":    {func(h *handing) { h.silent["b"] = true }, 2},
		"a broken export": {func(h *handing) {
			once(h, func(b *cluster.Heartbeat, old bool) {
				if old {
					b.Export.Error, b.Export.Broken = "restored", true
				}
			})
		}, 2},
		"an old task is restored": {func(h *handing) {
			once(h, func(b *cluster.Heartbeat, old bool) {
				if old {
					b.Tasks[0].Incarnation++
				}
			})
		}, 2},
		"a new task is killed": {func(h *handing) {
			once(h, func(b *cluster.Heartbeat, old bool) {
				if !old {
					b.Tasks[0].Restarts++
				}
			})
		}, 2},
	} {
		for _, step := range []cluster.HandoverStep{lifecycle.Writing, lifecycle.Loading, lifecycle.Draining, lifecycle.Cutting} {
			t.Run(fmt.Sprint(name, " while ", step), func(t *testing.T) {
				h := newHanding(t, program("a", 1), "a", "b")
				h.must(h.upgrade(program("b", 2)))
				h.until(step)
				id := h.record().Handover.ID
				c.harm(h)
				result := h.ends("")
				if again := result.ID != id; again != (c.attempts > 1) || again != slices.Contains(h.deletable(), id) || h.record().Nonce != "n-b" {
					t.Errorf("attempt %s has ended as %+v; to delete: %v", id, result, h.deletable())
				}
			})
		}
	}
}

func TestNewProgramFails(t *testing.T) {
	for why, fault := range map[string]func(*handing, *cluster.Heartbeat){
		"no step takes its state": func(_ *handing, b *cluster.Heartbeat) { b.Import.Refused = "no step takes its state" },
		"has failed: task":        func(_ *handing, b *cluster.Heartbeat) { b.Tasks[0].State, b.Tasks[0].Error = status.Failed, "no table" },
		"a panic (attempt 2)": func(_ *handing, b *cluster.Heartbeat) {
			b.Tasks[0].State, b.Tasks[0].Error = status.Restarting, "a panic"
		},
		"has yet to load the state":  func(_ *handing, b *cluster.Heartbeat) { b.Import.Loaded = false },
		"new program has yet to beg": func(_ *handing, b *cluster.Heartbeat) { b.Tasks[0].Probation, b.Tasks[0].Eager = false, false },
		"exit status 2 (attempt 5)": func(h *handing, b *cluster.Heartbeat) {
			h.process[b.Slot.String()] = cluster.Process{Slot: b.Slot, Restarts: 1, Error: "exit status 2"}
		},
	} {
		t.Run(why, func(t *testing.T) {
			h := newHanding(t, program("a", 1), "a", "b")
			h.fault = func(r *cluster.Record, b *cluster.Heartbeat) {
				if r.Instance != h.first.Instance {
					fault(h, b)
				} else if b.Export != nil {
					b.Export.Stored = b.Export.Taken
				}
			}
			h.must(h.upgrade(program("b", 2)))
			result := h.ends(why)
			h.pass(11 * time.Second)
			if r := h.record(); r.Instance != h.first.Instance || r.Status != cluster.Active || r.Previous != nil || h.places("job") != "a/0 b/0" ||
				!slices.Contains(h.deletable(), result.ID) || !slices.Contains(h.core.DeletableLogs(), cluster.Instance(result.ID)) {
				t.Errorf("it is %+v; to delete: %v, %v", r, h.deletable(), h.core.DeletableLogs())
			}
		})
	}
}

func TestProbationWithoutOutput(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) {
		for i := range b.Tasks {
			b.Tasks[i].Eager = false
		}
	}
	h.must(h.upgrade(program("b", 2)))
	h.until(lifecycle.Cutting)
	cut := h.now
	if result := h.ends(""); h.now.Sub(cut) < 2*time.Second || result.Pause >= 2*time.Second {
		t.Errorf("the probation took %v, and the pause %v", h.now.Sub(cut), result.Pause)
	}
}

func TestSavepoint(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.must(h.save("one", false))
	h.until(lifecycle.Storing)
	if h.record().Handover.Pauses() {
		t.Error("it stands still while the last blocks are stored")
	}
	h.refuses(h.save("two", false), "in the middle of its savepoint")
	h.refuses(h.upgrade(program("b", 2)), "in the middle")
	h.refuses(h.decided(h.core.Rebalance(h.now, &cluster.RebalanceRequest{Name: "job"})), "in the middle")
	store := core.Store{Topology: "job", ID: h.ends("").ID}
	if h.core.StoreFound(h.now, store, h.now); len(h.deletable()) > 0 || h.record().Status != cluster.Active {
		t.Errorf("it is %s, and %v are to be deleted", h.record().Status, h.deletable())
	}
	if h.core.StoreFound(h.now, store, h.now.Add(-core.KeepStores)); len(h.deletable()) != 1 {
		t.Error("a store that nobody has fetched is kept")
	}

	h.must(h.save("stop", true))
	if h.until(lifecycle.Storing); !h.record().Handover.Pauses() {
		t.Error("it goes on after the cut")
	}
	h.ends("")
	h.must(h.upgrade(program("b", 2)))
	if h.ends(""); !h.record().Stopped || h.record().Status != cluster.Inactive || h.places("job") != "a/0 a/1" {
		t.Errorf("a stopped topology without free slots is upgraded to %+v", h.record())
	}
	if h.must(h.decided(h.core.Activate(h.now, "job", true))); h.record().Stopped {
		t.Error("it stays stopped")
	}
}

func TestKillDuringHandover(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	h.must(h.upgrade(program("b", 2)))
	h.until(lifecycle.Cutting)
	h.kill("job", time.Minute)
	if result := h.ends("killed"); h.record().Successor() != nil || !slices.Equal(h.deletable(), []string{result.ID}) {
		t.Errorf("it is %+v; to delete: %v", h.record(), h.deletable())
	}
}

// The next instance has a log of its own, which would keep its size against the record.
func TestTaskLogDuringHandover(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	resize := func() error {
		return h.decided(h.core.TaskLog(h.now, &cluster.TaskLogRequest{Name: "job", Size: 1 << 30}))
	}
	h.must(h.upgrade(program("b", 2)))
	h.until(lifecycle.Loading)
	h.refuses(resize(), "in the middle of its upgrade")
	h.ends("")
	h.must(resize())
}

func TestSuccessorNeedsRoom(t *testing.T) {
	needy := func(q *cluster.SubmitRequest) *cluster.SubmitRequest {
		q.Spec.Operators[1].Memory = 30
		return q
	}
	h := newHanding(t, needy(program("a", 1)), "a")
	host := h.hosts["a"]
	host.Memory = 100
	h.core.Joined(h.now, &host)
	h.must(h.upgrade(needy(program("b", 2))))
	h.ends("find no room")

	h = newHanding(t, program("a", 1), "a", "b")
	h.must(h.upgrade(program("b", 2)))
	h.until(lifecycle.Writing)
	if h.submit("other", 1); h.places("other") != "" {
		t.Errorf("another topology has taken %s", h.places("other"))
	}
	if h.ends(""); h.places("other") == "" {
		t.Error("the old slots are not free")
	}
}

func TestRescaleSteps(t *testing.T) {
	h := newHanding(t, program("a", 1), "a", "b")
	q, spec := &cluster.RebalanceRequest{Name: "job", Nonce: "r", Parallel: map[string]int{"fused": 3}}, program("a", 1).Spec
	if h.must(h.decided(h.core.StartRescale(h.now, q, &spec))); h.record().Handover != nil {
		t.Error("the same plan begins a handover")
	}
	spec.Name = "a.b"
	if err := h.decided(h.core.StartRescale(h.now, q, &spec)); refused(err) != cluster.CodeBadRequest {
		t.Errorf("a worker describes an invalid topology: %v", err)
	}
	spec = program("a", 2).Spec
	spec.Changes = savepoint.Changes{{Step: "fused", Action: savepoint.Refused, Detail: "cannot be divided"}}
	h.refuses(h.decided(h.core.StartRescale(h.now, q, &spec)), "cannot be divided")
	spec.Changes[0].Action = savepoint.Rescaled
	h.must(h.decided(h.core.StartRescale(h.now, q, &spec)))
	h.ends("")
	if r := h.record(); r.Rescaled["fused"] != 3 || r.Nonce != "n-a" || r.Previous != nil || r.Spec.Changes != nil || r.Handed("r") == nil {
		t.Errorf("it is %+v", r)
	}
}

func TestStartFromSavepoint(t *testing.T) {
	q := program("a", 1)
	q.From = &savepoint.Manifest{ID: "upload", Job: "elsewhere", Incarnation: 9}
	h := &handing{world: newWorld(t, "a"), t: t}
	h.report = h.obey
	h.fault = func(_ *cluster.Record, b *cluster.Heartbeat) {
		b.Tasks[0].State, b.Tasks[0].Error = status.Failed, "the sink has seen more"
	}
	h.must(h.ask(q))
	h.ends("the sink has seen more")
	if r := h.record(); r.Status != cluster.Failed || !r.Start.Probation || r.Job != "elsewhere" || r.Start.Incarnation != 9 || len(h.deletable()) > 0 {
		t.Fatalf("it is %+v from %+v", r, r.Start)
	}
	h.refuses(h.upgrade(program("b", 1)), "has not begun from its savepoint")
	h.fault = nil
	h.must(h.decided(h.core.Activate(h.now, "job", true)))
	if h.pass(time.Second); h.record().Start.Probation {
		t.Error("it stays on probation when the cause is removed")
	}
}

// State that cannot move stays in its log, if the plan does.
func TestUpgradeWithoutExport(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.state[msgid.Alias{Operator: "count"}] = status.Failed // and cannot be parked
	h.pass(time.Second)
	h.refuses(h.save("s", false), "has failed, and cannot be drained")
	h.must(h.upgrade(program("b", 1)))
	clear(h.state)
	if h.ends(""); h.record().Instance != h.first.Instance || h.record().Nonce != "n-b" {
		t.Errorf("it is %+v", h.record())
	}

	h.state[msgid.Alias{Operator: "count"}] = status.Failed
	h.pass(time.Second)
	h.refuses(h.upgrade(program("c", 2)), "has failed, and cannot be drained")
	h.must(h.rollback("back"))
	clear(h.state)
	if h.ends(""); h.record().Status != cluster.Active || h.record().Nonce != "n-a" {
		t.Errorf("after the rollback it is %+v", h.record())
	}
}
