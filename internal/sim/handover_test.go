package sim

import (
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// TestHandovers is TestSweep for changes of plan. With -seeds it runs that many.
func TestHandovers(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n = nightly.Seeds[uint64](200, 2000)
	}
	var all moves
	changed, failed := 0, 0
	_, err := Sweep(*origin, n, 1, MovingOf, func(r *Result) bool {
		m := r.deploys.moves
		all = moves{all.saved + m.saved, all.moved + m.moved, all.fallen + m.fallen, all.refused + m.refused, all.broken + m.broken}
		changed += min(1, m.moved)
		if r.over() { // no fault of these scenarios justifies a refusal
			failed++
			t.Errorf("%v\n%v", r.Scenario, r)
		}
		return failed < 3
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d of %d runs ended under another plan: %+v", changed, n, all)
	if n >= 200 && (uint64(changed) < n/4 || min(all.saved, all.fallen, all.refused, all.broken) == 0) {
		t.Errorf("too little has happened")
	}
}

func TestHandoversRepeat(t *testing.T) {
	for seed := range nightly.Seeds[uint64](10, 10) {
		if a, b := must(Run(MovingOf(seed))), must(Run(MovingOf(seed))); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

func TestHandoverBugs(t *testing.T) {
	for _, bug := range HandoverBugs {
		t.Run(string(bug), func(t *testing.T) { mustCatch(t, bug, 400, MovingOf) })
	}
}

// TestRareHandovers runs scenarios that have failed once, as one in thousands. Their schedules
// change with the simulator, so only a long sweep is sure to meet these cases again.
func TestRareHandovers(t *testing.T) {
	for seed, what := range map[uint64]string{
		1352:  "a source emits what Combine held when it imports that, before it has asked for its recorded reads",
		9079:  "an idle partition skips a record, and is idle still in the next incarnation",
		12365: "a probation makes the first listing, and the earlier plan makes it again",
		18495: "the same, after the earlier plan has been stopped several times",
	} {
		if r := must(Run(MovingOf(seed))); r.over() {
			t.Errorf("%s: %v", what, r)
		}
	}
}
