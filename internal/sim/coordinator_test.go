package sim

import (
	"testing"

	"github.com/askback/askback/internal/lifecycle"
)

// coordinated returns a scenario with crashes, and with changes of plan or of program.
func coordinated(seed uint64) (s Scenario) {
	if seed%3 == 0 {
		s = MovingOf(seed)
	} else {
		s = under([]string{"backtrack", "backtrack", "backtrack", "ack", "barrier"}[seed%5], seed)
		s.Faults |= []Faults{Drain, Drain, Change, Drain | Change}[seed%4]
		s.Steps += 3000 // the faults outlast a drain and its Hold
	}
	s.Faults = s.Faults&^forgets | Crash
	return s
}

// TestCoordinator counts only schedules in which the machine has decided something. With -seeds it
// runs that many, which takes up to twice as many seeds from -first on.
func TestCoordinator(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 6
	}
	var all deploys
	ran, failed := uint64(0), 0
	_, err := Sweep(*origin, 2*n, 1, coordinated, func(r *Result) bool {
		ran += uint64(min(1, r.deploys.decided))
		all.decided += r.deploys.decided
		all.crashed += r.deploys.crashed
		if r.over() {
			failed++
			t.Errorf("%v\n%v", r.Scenario, r)
		}
		return ran < n && failed < 3
	})
	t.Logf("%d schedules, with %d decisions and %d crashes of the coordinator", ran, all.decided, all.crashed)
	if err != nil || ran < n || n >= 20 && all.crashed == 0 {
		t.Errorf("too little has happened: %v", err)
	}
}

// See TestHandoverBugs for the other bugs of the machine.
func TestCoordinatorBugs(t *testing.T) {
	for bug, faults := range map[Bug]Faults{lifecycle.OneLook: Drain, lifecycle.NoHold: Drain, lifecycle.OneProof: Change} {
		t.Run(string(bug), func(t *testing.T) {
			mustCatch(t, bug, 400, func(seed uint64) Scenario {
				s := changing(seed)
				s.Shape, s.Form, s.Faults = "chain", Rows, faults
				return s
			})
		})
	}
}
