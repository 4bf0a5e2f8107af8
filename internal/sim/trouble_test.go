package sim

import (
	"testing"

	"github.com/askback/askback/internal/lifecycle"
)

// TestTrouble has tasks fail for good, and moves the state around them to other plans, or
// restores it.
func TestTrouble(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 10
	}
	var all deploys
	failed := 0
	_, err := Sweep(*origin, n, 1, CombinedOf, func(r *Result) bool {
		a, b := all.restores, r.deploys.restores
		all.restores = restores{a.done + b.done, a.flown + b.flown, a.lost + b.lost, a.repeated + b.repeated}
		all.parked, all.moved, all.flown = all.parked+r.deploys.parked, all.moved+r.deploys.moved, all.flown+r.deploys.flown
		for from, count := range r.deploys.starts {
			all.starts[from] += count
		}
		if all.down += r.deploys.down; r.over() {
			failed++
			t.Errorf("%v\n%v", r.Scenario, r)
		}
		return failed < 5
	})
	t.Logf("%d schedules: %d times parked, %d moves, %d with a sink down, %d tuples in flight", n, all.parked, all.moved, all.down, all.flown)
	r := all.restores
	t.Logf("%d restores, %d with tuples in flight; %d records lost, %d written again", r.done, r.flown, r.lost, r.repeated)
	s := all.starts
	log, saved, point := s[lifecycle.FromLog], s[lifecycle.FromSavepoint], s[lifecycle.FromPoint]
	t.Logf("starts: %d from the log, %d from a savepoint, %d from a file, %d from a restore point, %d refused",
		log, saved, s[lifecycle.FromFile], point, s[lifecycle.Refused])
	if n >= 60 && min(log, saved, point, s[lifecycle.Refused]) == 0 {
		t.Error("some kind of start has not happened")
	}
	if err != nil || n >= 60 && min(r.flown, r.lost, r.repeated) == 0 || n >= 20 && (all.flown == 0 || all.down == 0) {
		t.Errorf("too little has happened: %v", err)
	}
}

func TestTroubleBugs(t *testing.T) {
	for _, bug := range TroubleBugs {
		t.Run(string(bug), func(t *testing.T) {
			mustCatch(t, bug, 300, func(seed uint64) Scenario {
				s := CombinedOf(seed)
				if bug == NoFlush { // new input overtakes, which only the order of a key shows
					s = CombinedOf(seed + 52) // few schedules do, and this one has
					s.Shape, s.Faults = "partition_order", Move|Slow
				}
				return s
			})
		})
	}
}

// A restored sink seizes a cell that its savepoint does not know, goes down, and is saved.
func TestDownAfterRestore(t *testing.T) {
	for _, seed := range []uint64{1109, 1141} {
		if r := must(Run(CombinedOf(seed))); r.over() {
			t.Error(r)
		}
	}
}

func TestTroubleFoundBefore(t *testing.T) {
	for seed, what := range map[uint64]string{
		16:    "a step after two flights is spread by a key that the later one does not carry",
		99:    "a restored source hears only a zombie of its parked target",
		100:   "an idle task begins a snapshot, and needs another turn",
		201:   "a source waits for room in the log, which only time syncs",
		1551:  "a parked task must take more than its queue holds otherwise",
		1959:  "after a drain a source says that it is idle, before it has looked for input",
		3340:  "a parked task has paid its debt, and still reports it",
		3715:  "a restore point has tuples in flight that its sink is known to have written",
		5027:  "a sink's record puts a tuple that it has written after the one at which it hangs",
		23773: "a parked task learns of a restored source only by its answer to a zombie",
		27817: "a sink is saved while it is down, seizes its cell later, and is restored",
		29788: "a task has paid its debt, and still reports it, so a spout does not stay still",
	} {
		if r := must(Run(CombinedOf(seed))); r.over() {
			t.Errorf("%s: %v", what, r)
		}
	}
}
