package sim

import "github.com/askback/askback/internal/sim/seeds"

// Shrink looks for a smaller scenario that violates the same invariant as a failed one: with fewer kinds of fault,
// fewer tuples, fewer steps, and settings as in production. It makes at most so many runs, and returns the smallest failure found.
func Shrink(failed *Result, runs int) *Result {
	search := seeds.Search[Scenario, *Result]{
		Of:    func(r *Result) Scenario { return r.Scenario },
		Seed:  func(s *Scenario) *uint64 { return &s.Seed },
		Fail:  failed.again,
		Steps: seeds.Without(faultNames, func(s *Scenario) *Faults { return &s.Faults }),
	}
	search.Steps = append(search.Steps,
		func(s *Scenario) bool { s.Tuples /= 2; return s.Tuples > 0 },
		func(s *Scenario) bool { s.Tuples -= s.Tuples / 4; return s.Tuples/4 > 0 },
		func(s *Scenario) bool { s.Steps /= 2; return s.Steps > 50 },
		func(s *Scenario) bool { s.Steps -= s.Steps / 4; return s.Steps > 50 },
		func(s *Scenario) bool { s.Settings.FaultRate /= 2; return s.Settings.FaultRate > 0 },
		plain(func(s *Settings) *int { return &s.Bundles }, 0),
		plain(func(s *Settings) *int { return &s.FollowEvery }, 0),
		plain(func(s *Settings) *int { return &s.LargeState }, 0),
		plain(func(s *Settings) *int { return &s.FrameSize }, 16<<10),
		plain(func(s *Settings) *int { return &s.MaxRecord }, 256<<10),
		plain(func(s *Settings) *int { return &s.SyncLag }, 0),
		plain(func(s *Settings) *int { return &s.SmallState }, 0),
		plain(func(s *Settings) *int { return &s.Window }, 1<<20),
		plain(func(s *Settings) *int { return &s.SoftBound }, 1<<20),
		plain(func(s *Settings) *int { return &s.HardBound }, 64<<20),
	)
	return search.Shrink(failed, runs)
}

// again runs a scenario, and reports whether it violates the same invariant.
func (r *Result) again(s Scenario) (*Result, bool) {
	other, err := Run(s)
	return other, err == nil && other.Violation != "" && other.Invariant == r.Invariant
}

// plain returns a function that gives a setting its value in production, unless it has it.
func plain(of func(*Settings) *int, to int) func(*Scenario) bool {
	return func(s *Scenario) bool {
		p := of(&s.Settings)
		if *p == to {
			return false
		}
		*p = to
		return true
	}
}
