package clustersim

import (
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// Nimbus takes restore points, prunes them, and restores from them.
func TestRestores(t *testing.T) {
	report, err := Sweep(*origin, *schedules, 1, RestoringOf, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v", report)
	for _, r := range report.Failures {
		t.Errorf("%v", r)
	}
	c := report.Total.Restores
	if min(c.Points, c.Pruned, c.Committed, c.OtherProgram, c.FromStart, c.PastDamage, c.DryRuns) == 0 {
		t.Errorf("something did not happen at all: %v", &c)
	}
}

// Each bug of a restore must be caught by the invariant that it is about.
func TestPlantedRestoreBugs(t *testing.T) {
	nightly.Search(t)
	for bug, invariant := range map[Bug]string{
		PrunedEarly: "I14", NeverPruned: "I9", PointDeleted: "I1",
		StalePoint: "I14", DamageUnseen: "I6", DryRunForgotten: "I14",
	} {
		t.Run(string(bug), func(t *testing.T) {
			for seed := uint64(1); seed <= 500; seed++ {
				s := RestoringOf(seed)
				s.Bug = bug
				r, err := Run(s)
				if err != nil {
					t.Fatal(err)
				}
				if r.Invariant != invariant {
					continue
				}
				t.Logf("caught in schedule %d: %s", seed, r.Violation)
				if !good(RestoringOf(seed)) {
					t.Errorf("without the bug too: %v", s)
				}
				return
			}
			t.Error("not caught")
		})
	}
}
