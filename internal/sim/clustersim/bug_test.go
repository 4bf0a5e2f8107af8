package clustersim

import (
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// A simulator proves nothing until it catches planted bugs. Each of these must violate an invariant within so many
// schedules of the sweep, which do not without it; some only with their fault.
func TestPlantedBugs(t *testing.T) {
	for _, c := range []struct {
		bug    Bug
		within uint64
		where  func(*Scenario) // nil: anywhere
	}{
		{NoEpochCondition, 500, nil},
		{UnknownIsDone, 500, nil},
		{RenewAfterEnd, 500, nil},
		{LeaseTaken, 500, nil},
		{LeaseDropped, 500, nil},
		{DeposedAnswers, 1000, func(s *Scenario) { s.Faults, s.Nimbuses, s.Users, s.Busy, s.Rate = NimbusPause, 3, 8, 1, 8 }},
		{KillForgotten, 500, nil},
		{PlacedTwice, 500, nil},
		{LogDeletedEarly, 500, nil},
		{LogLeft, 500, nil},
		{LogNotRemade, 500, nil},
		{PermissionUnasked, 500, nil},
		{NoLogFence, 500, nil},
		{AdoptAnother, 500, nil},
		{AdoptNone, 500, nil},
		{StopForgotten, 500, nil},
		{CaughtUpEarly, 1000, func(s *Scenario) { s.Faults = SupervisorCrash | LaggingWatch }},
		{OlderRecord, 1000, func(s *Scenario) { s.Faults = LaggingWatch }},
		{SlotReused, 500, nil},
		{NoKill, 500, nil},
		{AssignedOnce, 500, func(s *Scenario) { s.Faults, s.Users, s.Busy = Loss, 4, 1 }},
		{OldAssignment, 1000, func(s *Scenario) { s.Faults, s.Users, s.Busy = Duplicate, 4, 1 }},
		{FencedStays, 2000, func(s *Scenario) {
			*s = ScenarioOf(s.Seed + 11900) // it shows in one of some thousands, so the search begins near one
			s.Faults, s.Users, s.Busy, s.Standbys = Stubborn|Late|WorkerCrash, 4, 1, false
		}},
		{PauseIsSilence, 500, func(s *Scenario) { s.Faults = NimbusPause }},
		{GapsForgotten, 500, func(s *Scenario) { s.Faults = Starvation }},
		{FreezeIsSilence, 500, func(s *Scenario) { s.Faults = ServerFreeze }},
		{NotHeldBack, 500, func(s *Scenario) { s.Faults, s.Standbys = WorkerCrash, true }},
		{ReadyEarly, 500, func(s *Scenario) { s.Faults, s.Standbys = 0, true }},
	} {
		t.Run(string(c.bug), func(t *testing.T) {
			mustCatch(t, c.bug, c.within, func(seed uint64) Scenario {
				s := ScenarioOf(seed)
				if c.where != nil {
					c.where(&s)
				}
				return s
			})
		})
	}
}

// Each bug of a handover must be caught by the invariant that it is about.
func TestPlantedHandoverBugs(t *testing.T) {
	nightly.Search(t)
	for bug, invariant := range map[Bug]string{
		OneLook: "I12", CutResumes: "I12", NoProbation: "I12", BegunEarly: "I12", StopForgets: "I8", ResultLost: "I8", StoreDeletedEarly: "I1", StoreLeft: "I9",
	} {
		t.Run(string(bug), func(t *testing.T) {
			for seed := uint64(2); seed <= 1000; seed += 2 {
				s := ScenarioOf(seed)
				s.Bug, s.Busy, s.Names, s.Slots = bug, 2, 1, 3
				if r, err := Run(s); err != nil {
					t.Fatal(err)
				} else if r.Invariant == invariant {
					t.Logf("caught in schedule %d: %s", seed, r.Violation)
					if s.Bug = ""; !good(s) {
						t.Errorf("without the bug too: %v", s)
					}
					return
				}
			}
			t.Error("not caught")
		})
	}
}

func good(s Scenario) bool {
	r, err := Run(s)
	return err == nil && r.Violation == ""
}

// Spouts that are not held break other invariants too, so this bug must be caught by its own.
func TestSpoutsAreHeld(t *testing.T) {
	nightly.Search(t)
	for seed := range uint64(500) {
		s := ScenarioOf(seed + 1)
		s.Faults, s.Users, s.Busy, s.Bug = Stubborn|Late, 4, 1, NoHold
		if r, err := Run(s); err != nil {
			t.Fatal(err)
		} else if r.Invariant == "I11" {
			t.Logf("caught in schedule %d: %s", seed+1, r.Violation)
			return
		}
	}
	t.Error("not caught")
}

// mustCatch runs schedules with a planted bug until one of them violates an invariant. The test fails if none does, or if
// that one does without the bug too.
func mustCatch(t *testing.T, bug Bug, within uint64, choose func(seed uint64) Scenario) {
	t.Helper()
	nightly.Search(t)
	for seed := uint64(1); seed <= within; seed++ {
		s := choose(seed)
		with := s
		with.Bug = bug
		r, err := Run(with)
		if err != nil {
			t.Fatal(err)
		}
		if r.Violation == "" {
			continue
		}
		if clean, err := Run(s); err != nil || clean.Violation != "" {
			t.Fatalf("without the bug too: %v %v", clean, err)
		}
		t.Logf("caught by %s in schedule %d: %.200s", r.Invariant, seed, r.Violation)
		return
	}
	t.Errorf("not caught in %d schedules", within)
}
