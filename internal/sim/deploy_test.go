package sim

import "testing"

// deploying runs scenarios with some kinds of fault added, and returns what their deploys add up to.
func deploying(t *testing.T, n uint64, with Faults, choose func(seed uint64) Scenario) (all deploys) {
	t.Helper()
	failed := 0
	for seed := *origin; seed < *origin+n && failed < 3; seed++ {
		s := choose(seed)
		s.Faults = s.Faults&^forgets | with
		r, err := Run(s)
		if err != nil {
			t.Fatal(err)
		}
		if r.over() {
			failed++
			t.Errorf("%v", r)
		}
		all.drained += r.deploys.drained
		all.decided += r.deploys.decided
		all.crashed += r.deploys.crashed
		all.passed += r.deploys.passed
		all.rejected += r.deploys.rejected
		all.longest = max(all.longest, r.deploys.longest)
	}
	t.Logf("%+v", all)
	return all
}

// After a drain, in which tasks are killed too, a changed program goes on where each task stood.
func TestDrain(t *testing.T) {
	for _, strategy := range []string{"backtrack", "ack", "barrier"} {
		t.Run(strategy, func(t *testing.T) {
			n := *schedules / 20
			if got := deploying(t, n, Drain|Crash, func(seed uint64) Scenario { return under(strategy, seed) }); got.drained < int(n/2) {
				t.Errorf("%d drains in %d runs", got.drained, n)
			}
		})
	}
}

// A drain does not wait for the interval of snapshots.
func TestDrainIsQuick(t *testing.T) {
	for _, strategy := range []string{"backtrack", "ack", "barrier"} {
		t.Run(strategy, func(t *testing.T) {
			got := deploying(t, *schedules/30, Drain, func(seed uint64) Scenario {
				s := under(strategy, seed)
				s.Faults, s.Steps, s.Settings.FaultRate = 0, 300, 10
				s.Settings.SnapshotEvery, s.Settings.SoftBound, s.Settings.HardBound = 10_000, 1<<20, 2<<20
				return s
			})
			if got.drained == 0 || got.longest > 500 {
				t.Errorf("%d drains, the longest took %d ms", got.drained, got.longest)
			}
		})
	}
}

// changing returns a scenario in which the log holds much when the program changes.
func changing(seed uint64) Scenario {
	s := under("backtrack", seed)
	s.Steps, s.Tuples = 4000, 2*s.Tuples
	s.Settings.SnapshotEvery = min(s.Settings.SnapshotEvery, 30)
	return s
}

// A changed program that starts without a drain goes on, or diverges; then the one before goes on.
func TestChange(t *testing.T) {
	n := *schedules / 12
	got := deploying(t, n, Change, changing)
	if got.passed < int(n/10) || got.rejected < int(n/10) {
		t.Errorf("%d programs went on and %d diverged in %d runs", got.passed, got.rejected, n)
	}
	for _, strategy := range []string{"ack", "barrier"} {
		if got := deploying(t, n/5, Change, func(seed uint64) Scenario { return under(strategy, seed) }); got.passed == 0 || got.rejected > 0 {
			t.Errorf("%s repeats nothing, and %d programs went on, %d diverged", strategy, got.passed, got.rejected)
		}
	}
}

func TestChangeNeedsItsTrial(t *testing.T) {
	mustCatch(t, NoTrial, 200, func(seed uint64) Scenario {
		s := changing(seed)
		s.Shape, s.Form, s.Faults = "diamond", Rows, Change
		return s
	})
}

// A spout that deals out by place has a record of its own. Restored during a drain, it must read on until that is repeated, even if no
// target has its tuples.
func TestDrainRepeatsTheRecordOfASpout(t *testing.T) {
	deploying(t, *schedules/30, Drain|Crash|Pair|Drop, func(seed uint64) Scenario {
		s := under("backtrack", seed)
		s.Shape, s.Form = []string{"local", "local_mixed"}[seed%2], Rows
		s.Settings.FaultRate = 20
		return s
	})
}
