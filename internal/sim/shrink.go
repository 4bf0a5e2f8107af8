package sim

import "github.com/askback/askback/internal/sim/seeds"

// Shrink looks for a smaller scenario that violates the same invariant as a failed one: with fewer kinds of fault,
// fewer tuples, fewer steps, and settings as in production. It makes at most so many runs, and returns the smallest failure found.
func Shrink(failed *Result, runs int) *Result {
	search := seeds.Search[Scenario, *Result]{
		Of:    func(r *Result) (Scenario, string) { return r.Scenario, r.Invariant },
		Seed:  func(s *Scenario) *uint64 { return &s.Seed },
		Run:   Run,
		Steps: seeds.Without(faultNames, func(s *Scenario) *Faults { return &s.Faults }),
	}
	search.Steps = append(search.Steps,
		func(s *Scenario) bool { s.Tuples /= 2; return s.Tuples > 0 },
		func(s *Scenario) bool { s.Tuples -= s.Tuples / 4; return s.Tuples/4 > 0 },
		func(s *Scenario) bool { s.Steps /= 2; return s.Steps > 50 },
		func(s *Scenario) bool { s.Steps -= s.Steps / 4; return s.Steps > 50 },
		func(s *Scenario) bool { s.Settings.FaultRate /= 2; return s.Settings.FaultRate > 0 },
		func(s *Scenario) bool { return plain(&s.Settings.Bundles, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.Portion, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.FollowEvery, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.LargeState, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.FrameSize, 16<<10) },
		func(s *Scenario) bool { return plain(&s.Settings.MaxRecord, 256<<10) },
		func(s *Scenario) bool { return plain(&s.Settings.SyncLag, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.SmallState, 0) },
		func(s *Scenario) bool { return plain(&s.Settings.Window, 1<<20) },
		func(s *Scenario) bool { return plain(&s.Settings.SoftBound, 1<<20) },
		func(s *Scenario) bool { return plain(&s.Settings.HardBound, 64<<20) },
	)
	return search.Shrink(failed, runs)
}

// plain gives a setting its value in production, and reports whether it had another.
func plain(setting *int, to int) (changed bool) {
	changed, *setting = *setting != to, to
	return changed
}
