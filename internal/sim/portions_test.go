package sim

import "testing"

// TestPortions is TestSweep with runs that are suspended, in all families, and a tenth of its
// schedules. With -seeds it runs that many.
func TestPortions(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 10
	}
	of := func(seed uint64) (s Scenario) {
		switch seed % 7 {
		case 0:
			s = MovingOf(seed)
		case 1:
			s = TroubledOf(seed)
		case 2:
			s = PartitionedOf(seed)
		case 3:
			s = under([]string{"barrier", "none", "barrier", "ack"}[seed/7%4], seed).Of("burst")
		case 4:
			s = under("backtrack", seed).WithFiles()
		default:
			s = under("backtrack", seed)
		}
		if seed%3 != 0 { // frames are short then
			s = s.WithGrants()
		}
		return s.WithPortions()
	}
	var waited, killed, drained, parked uint64
	report := must(Sweep(*origin, n, 1, of, func(r *Result) bool {
		waited += uint64(min(1, r.Suspended.Held))
		killed += uint64(min(1, r.Suspended.Killed))
		drained += uint64(min(1, r.Suspended.Draining))
		parked += uint64(min(1, r.Suspended.Parking))
		return true
	}))
	t.Logf("\n%va run waited in %d schedules: was killed in %d, drained in %d, with a parked operator in %d", report, waited, killed, drained, parked)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	if n >= 30 && (waited < n/5 || killed == 0) || n >= 150 && (drained == 0 || parked == 0) {
		t.Errorf("too few of %d schedules have met a suspended run", n)
	}
}

// Drains and trials come to their end though runs wait at each frame.
func TestPortionsInDeploys(t *testing.T) {
	n := *schedules / 20
	got := deploying(t, n, Drain|Change|Crash, func(seed uint64) Scenario {
		shapes := []string{"burst", "totals", "burst", "diamond", "transactional", "ticking", "stamping"}
		s := under("backtrack", seed).Of(shapes[seed%uint64(len(shapes))])
		s.Settings.Portion, s.Settings.Window, s.Tuples = 1, min(s.Settings.Window, 600), min(s.Tuples, 40)
		return s.WithGrants()
	})
	if got.drained == 0 || got.passed == 0 {
		t.Errorf("in %d runs: %+v", n, got)
	}
}

// A changed source emits one tuple fewer than its target has recorded, and that is suspended in its last recorded turn.
// The trial must not pass.
func TestSuspendedLastTurnIsNoProof(t *testing.T) {
	const scenario = `{"seed":12,"shape":"ticking","form":"fused","strategy":"backtrack","faults":"drop,duplicate,reorder,` +
		`corrupt,late,crash,pair,restoring,zombie,lost_answer,full,partition,slow,poison,panic,clock,drain,` +
		`change","steps":1107,"tuples":40,"settings":{"fault_rate":4,"frame_size":200,"max_record":655,` +
		`"sync_lag":0,"small_state":-1,"cost":16,"portion":1,"memory":true,"window":300,"soft_bound":1127,` +
		`"hard_bound":1627,"snapshot_every":7,"retry_every":2,"retry_max":4,"mark_every":1,"mark_max":1}}`
	if r := must(Run(must(ParseScenario(scenario)))); r.over() || r.deploys.rejected == 0 {
		t.Errorf("%v, with %+v", r, r.deploys)
	}
}
