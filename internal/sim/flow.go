package sim

import (
	"math/rand/v2"
	"time"
)

// WithGrants returns the scenario with operators that seem slow, so that their tasks grant few items.
func (s Scenario) WithGrants() Scenario {
	s.Settings.Cost = spread(rand.New(rand.NewPCG(s.Seed, 137)), 10, 400_000)
	return s
}

// stopwatch implements task.Config.Stopwatch. Each incarnation has a speed of its own, and stalls
// now and then. The world's time is another: a whole run is shorter than a recovery.Horizon.
func (w *World) stopwatch(in *instance) func() time.Duration {
	cost := time.Duration(w.scenario.Settings.Cost) * time.Microsecond
	if cost == 0 {
		return nil
	}
	r := rand.New(rand.NewPCG(w.scenario.Seed, uint64(in.task.Number)<<32|uint64(in.inc)))
	cost >>= 4 * r.IntN(3)
	var now time.Duration
	return func() time.Duration {
		if now += cost; r.IntN(50) == 0 {
			now += 100 * cost
		}
		return now
	}
}
