package sim

import "testing"

// TestTrouble has tasks fail for good, and moves the state around them to other plans.
func TestTrouble(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 10
	}
	var all deploys
	failed := 0
	_, err := Sweep(*origin, n, 1, TroubledOf, func(r *Result) bool {
		all.parked, all.moved, all.flown = all.parked+r.deploys.parked, all.moved+r.deploys.moved, all.flown+r.deploys.flown
		if all.down += r.deploys.down; r.over() {
			failed++
			t.Errorf("%v\n%v", r.Scenario, r)
		}
		return failed < 5
	})
	t.Logf("%d schedules: %d times parked, %d moves, %d with a sink down, %d tuples in flight", n, all.parked, all.moved, all.down, all.flown)
	if err != nil || n >= 20 && (all.flown == 0 || all.down == 0) {
		t.Errorf("too little has happened: %v", err)
	}
}
