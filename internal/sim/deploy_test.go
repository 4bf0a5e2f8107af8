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
		all.longest = max(all.longest, r.deploys.longest)
	}
	t.Logf("%+v", all)
	return all
}

// After a drain, in which tasks are killed too, a changed program goes on where each task stood.
func TestDrain(t *testing.T) {
	for _, strategy := range []string{"backtrack", "ack", "barrier"} {
		t.Run(strategy, func(t *testing.T) {
			n := *schedules / 12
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
