package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
)

// upgradeCluster has a new nimbus find the record as an older runtime has left it.
func (h *handing) upgradeCluster() {
	c := h.records["job"]
	r := *c.Record
	r.Spec.Runtime = ""
	if r.Previous != nil {
		previous := *r.Previous
		previous.Spec.Runtime = ""
		r.Previous = &previous
	}
	c.Record, c.Upgraded = &r, true
	h.records["job"], h.fault = c, nil
	clear(h.state)
	h.lead()
	h.settle()
}

// rebuilt returns the submission that resumes with a program of a later format, whose plan was 1 before.
func rebuilt() *cluster.SubmitRequest {
	q := program("e", 2)
	q.Resume, q.Spec.Versions = true, []cluster.Version{{Format: 6, Plan: 2}, {Format: 5, Plan: 1}}
	return q
}

func TestJobsOfEveryStateWait(t *testing.T) {
	upgrading := func(step cluster.HandoverStep) func(*handing) {
		return func(h *handing) {
			h.must(h.upgrade(program("b", 7)))
			h.until(step)
		}
	}
	for name, c := range map[string]struct {
		before func(*handing)
		status cluster.Status // after the resume
	}{
		"running":  {func(*handing) {}, cluster.Active},
		"inactive": {func(h *handing) { h.must(h.decided(h.core.Activate(h.now, "job", false))) }, cluster.Inactive},
		"stopped":  {func(h *handing) { h.must(h.save("s", true)); h.ends("") }, cluster.Inactive},
		"saving":   {func(h *handing) { h.must(h.save("s", true)); h.until(lifecycle.Storing) }, cluster.Active},
		"loading":  {upgrading(lifecycle.Loading), cluster.Active},
		"cutting":  {upgrading(lifecycle.Cutting), cluster.Active},
		"draining": {func(h *handing) {
			q := program("b", 1)
			q.Resume = true
			h.must(h.ask(q))
		}, cluster.Active},
		"parked": {func(h *handing) {
			h.afflict(status.Restarting)
			h.pass(time.Second)
			h.write(h.core.Inspect(h.now, "job", ""))
		}, cluster.Active},
		"failed and parked": {func(h *handing) {
			h.afflict(status.Failed)
			h.pass(time.Second)
			h.write(h.core.Inspect(h.now, "job", ""))
		}, cluster.Active},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHanding(t, withSecrets("a", 1, "db"), "a", "b")
			c.before(h)
			was := h.record()
			h.upgradeCluster()
			written := h.revision
			h.core.LogsFound([]cluster.Instance{was.Instance})
			h.pass(time.Minute)
			if r := h.record(); len(r.Placement) > 0 || r.Handover != nil || r.Next() != nil || h.revision != written {
				t.Fatalf("after %d more writes it is %+v", h.revision-written, r)
			}
			if slices.Contains(h.core.DeletableLogs(), was.Instance) || len(h.core.Logs()) != 1 {
				t.Fatal("its log is given up")
			}
			s := h.core.List(h.now).Topologies[0]
			remedy := `"askback submit PROGRAM --name job --resume"`
			if s.Status != cluster.Waiting || !strings.Contains(s.Reason, remedy) {
				t.Errorf("it is listed as %s: %s", s.Status, s.Reason)
			}
			if !h.published(cluster.StatusChanged, remedy) {
				t.Error("no event names the remedy")
			}

			h.must(h.ask(rebuilt()))
			if r := h.record(); r.Nonce != "n-e" || r.Written.Format != 5 || r.Lifecycle().Trial() == 0 {
				t.Fatalf("it does not replay its log under the old rules: %+v", r)
			}
			h.pass(10 * time.Second)
			r := h.record()
			if r.Instance != was.Instance || r.Status != c.status || r.Stopped != was.Stopped || r.Written.Format != 6 ||
				r.Drain != nil || r.Parked != "" || len(r.Placement) != 2 {
				t.Errorf("it has resumed as %+v", r)
			}
			h.hasSecrets("db=a")
		})
	}
}

func TestWaitingJobKeepsTheSavepointOfItsStart(t *testing.T) {
	q := program("a", 1)
	q.From = &savepoint.Manifest{ID: "upload", Job: "elsewhere"}
	h := &handing{world: newWorld(t, "a"), t: t}
	h.report = h.obey
	h.must(h.ask(q))
	h.upgradeCluster()
	h.pass(time.Minute)
	h.core.StoreFound(h.now, core.Store{Topology: "job", ID: "upload"}, h.now.Add(-core.KeepStores))
	if ids := h.deletable(); len(ids) > 0 {
		t.Fatalf("stores to delete: %v", ids)
	}
	h.must(h.ask(rebuilt()))
	h.pass(10 * time.Second)
	if r := h.record(); r.Start.Probation || r.Drain != nil || r.Written.Format != 6 {
		t.Errorf("it has resumed as %+v from %+v", r, r.Start)
	}
}

// The log of its origin is the only state of a job whose tasks have no snapshots yet.
func TestWaitingJobKeepsTheLogOfItsOrigin(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	origin := cluster.NewInstance("job")
	h.record().From = &cluster.Origin{Instance: origin}
	h.upgradeCluster()
	h.core.LogsFound([]cluster.Instance{origin})
	h.pass(time.Minute)
	h.must(h.ask(rebuilt()))
	h.pass(time.Minute)
	if over := h.core.DeletableLogs(); len(over) > 0 {
		t.Fatalf("logs to delete: %v", over)
	}
	h.rooted = true
	h.pass(time.Minute)
	if over := h.core.DeletableLogs(); !slices.Equal(over, []cluster.Instance{origin}) {
		t.Errorf("when all tasks have snapshots, the logs to delete are %v", over)
	}
}

func TestWaitingJobWithTuplesInFlightNeedsActivation(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.afflict(status.Failed)
	h.must(h.save("s", true))
	h.ends("")
	h.upgradeCluster()
	h.pass(time.Minute)
	h.refuses(h.ask(rebuilt()), "activate it first")
	h.must(h.decided(h.core.Activate(h.now, "job", true)))
	h.must(h.ask(rebuilt()))
}

func TestRequestsToAWaitingJob(t *testing.T) {
	h := newHanding(t, program("b", 7), "a", "b")
	h.must(h.upgrade(program("a", 1)))
	h.ends("")
	h.upgradeCluster()
	h.pass(time.Minute)
	rescale := &cluster.RebalanceRequest{Name: "job", Parallel: map[string]int{"count": 3}}
	for _, err := range []error{
		h.save("s", false), h.scrub("scrub"), h.rollback("back"), h.upgrade(program("c", 3)),
		h.decided(h.core.Rebalance(h.now, &cluster.RebalanceRequest{Name: "job"})),
		h.decided(h.core.StartRescale(h.now, rescale, &h.record().Spec)),
		h.decided(h.core.Restore(h.now, &cluster.RestoreRequest{Name: "job", Nonce: "restore"})),
	} {
		h.refuses(err, `its program has runtime "1", and the cluster has "`+cluster.Runtime+`": rebuild`)
	}
	old := rebuilt()
	old.Spec.Runtime = ""
	if err := h.ask(old); refused(err) != cluster.CodeBadRequest || !strings.Contains(err.Error(), `has runtime "1"`) {
		t.Errorf("the old program: %v", err)
	}

	h.must(h.ask(rebuilt()))
	h.pass(10 * time.Second)
	h.refuses(h.rollback("back"), `the earlier program of job has runtime "1"`)
}

func TestUpgradeResumesAWaitingJob(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.upgradeCluster()
	h.pass(time.Minute)
	h.must(h.upgrade(rebuilt()))
	if h.ends(""); h.record().Instance != h.first.Instance || h.record().Written.Format != 6 {
		t.Errorf("it is %+v", h.record())
	}
}

func TestKillOfAWaitingJob(t *testing.T) {
	for name, steps := range map[string]func(*handing){
		"before the upgrade": func(h *handing) { h.kill("job", 5*time.Second); h.upgradeCluster() },
		"after the upgrade":  func(h *handing) { h.upgradeCluster(); h.kill("job", time.Hour) },
	} {
		h := newHanding(t, program("a", 1), "a")
		steps(h)
		h.pass(time.Minute)
		if over := h.core.DeletableLogs(); h.record() != nil || !slices.Contains(over, h.first.Instance) {
			t.Errorf("%s: it is %+v, and the logs to delete are %v", name, h.record(), over)
		}
	}
}

func TestResumeWaitsForTheOldWorkers(t *testing.T) {
	h := newHanding(t, program("a", 1), "a")
	h.upgradeCluster()
	if err := h.ask(rebuilt()); refused(err) != cluster.CodeUnavailable {
		t.Fatalf("before nimbus can have heard a worker: %v", err)
	}
	h.pass(time.Minute)
	h.core.ForeignHeartbeat(&cluster.Heartbeat{Slot: h.first.WorkerSlot(&h.first.Placement[0]), PID: 42, Runtime: "1"})
	h.pass(cluster.HeartbeatEvery)
	want := `(process 42) has runtime "1", and the cluster has "` + cluster.Runtime + `": start supervisor a`
	if err := h.ask(rebuilt()); refused(err) != cluster.CodeUnavailable || !strings.Contains(err.Error(), want) {
		t.Fatalf("while it runs: %v", err)
	}
	h.pass(2 * time.Second)
	h.must(h.ask(rebuilt()))
}

func TestRefusedPlanOnlyResumes(t *testing.T) {
	const refusal = "a key may end on a stale value"
	h := newHanding(t, program("a", 1), "a", "b")
	changed, fresh, resumed := program("b", 2), program("c", 1), rebuilt()
	changed.Spec.Refusal, fresh.Spec.Refusal, resumed.Spec.Refusal = refusal, refusal, refusal
	fresh.Spec.Name = "other"
	for _, err := range []error{h.upgrade(changed), h.ask(fresh)} {
		if err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("a refused plan gets %v", err)
		}
	}
	h.upgradeCluster()
	h.pass(time.Minute)
	h.must(h.ask(resumed))
	h.pass(10 * time.Second)
	if r := h.record(); r.Status != cluster.Inactive || r.Drain != nil || !strings.Contains(r.Reason, refusal) {
		t.Fatalf("it is not drained and inactive: %+v", r)
	}
	if err := h.decided(h.core.Activate(h.now, "job", true)); refused(err) != cluster.CodeConflict {
		t.Errorf("activation gives %v", err)
	}
	h.must(h.upgrade(program("d", 3)))
	h.ends("")
	h.must(h.decided(h.core.Activate(h.now, "job", true)))
	if r := h.record(); r.Status != cluster.Active {
		t.Errorf("the corrected program is %s", r.Status)
	}
}
