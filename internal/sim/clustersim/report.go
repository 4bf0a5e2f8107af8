package clustersim

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/sim/seeds"
)

// A Report adds up the results of many scenarios.
type Report struct {
	Schedules  int           `json:"schedules"`
	Violations int           `json:"violations"`
	Steps      uint64        `json:"steps"`
	Time       time.Duration `json:"time"`    // of all worlds
	Longest    time.Duration `json:"longest"` // until all was as it must be after the faults had healed
	Total      Tally         `json:"total"`
	Failures   []*Result     `json:"failures"` // violations: the first few, by seed
}

// Add adds a result.
func (r *Report) Add(x *Result) {
	r.Schedules++
	r.Steps += x.Steps
	r.Time += x.Time
	r.Longest = max(r.Longest, x.Settled)
	seeds.Add(&r.Total, &x.Tally)
	if x.Violation != "" {
		r.Violations++
		r.Failures = seeds.Keep(r.Failures, x, func(x *Result) uint64 { return x.Scenario.Seed })
	}
}

// String returns the report in a few lines.
func (r *Report) String() string {
	t, b := &r.Total, strings.Builder{}
	fmt.Fprintf(&b, "%d schedules, %d violations; %d events, %.0f s of simulated time; at most %.1f s until all was well after the faults\n",
		r.Schedules, r.Violations, r.Steps, r.Time.Seconds(), r.Longest.Seconds())
	fmt.Fprintf(&b, "faults %d, crashes %d, power cuts %d, messages lost %d, answers lost %d\n", t.Faults, t.Crashes, t.PowerCuts, t.Lost, t.LostAnswers)
	fmt.Fprintf(&b, "terms %d, requests %d, granted %d, workers started %d, adopted %d, appends fenced %d, events %d\n",
		t.Terms, t.Requests, t.Answers, t.Starts, t.Adopted, t.Fenced, t.Events)
	fmt.Fprintf(&b, "%v\n", &t.Handovers)
	if t.Restores != (restoreCounts{}) {
		fmt.Fprintf(&b, "%v\n", &t.Restores)
	}
	return b.String()
}

// Sweep runs n scenarios, which choose makes of the numbers from first on, on so many goroutines, and returns when all are
// done. It calls each for every result, one call at a time, and ends early when that returns false. The report does not depend on parallel.
func Sweep(first, n uint64, parallel int, choose func(seed uint64) Scenario, each func(*Result) (more bool)) (*Report, error) {
	var report Report
	err := seeds.Sweep(first, n, parallel, func(seed uint64) (*Result, error) { return Run(choose(seed)) }, func(r *Result) bool {
		report.Add(r)
		return each == nil || each(r)
	})
	return &report, err
}

// Shrink looks for a smaller scenario that violates the same invariant as a failed one: with fewer kinds of fault, fewer
// hosts, nimbuses, users and topologies, and less time. It makes at most so many runs, and returns the smallest failure found.
func Shrink(failed *Result, runs int) *Result {
	search := seeds.Search[Scenario, *Result]{
		Of:    func(r *Result) (Scenario, string) { return r.Scenario, r.Invariant },
		Seed:  func(s *Scenario) *uint64 { return &s.Seed },
		Run:   Run,
		Steps: seeds.Without(faultNames, func(s *Scenario) *Faults { return &s.Faults }),
	}
	for _, of := range []func(*Scenario) *int{
		func(s *Scenario) *int { return &s.Nimbuses }, func(s *Scenario) *int { return &s.Hosts }, func(s *Scenario) *int { return &s.Slots },
		func(s *Scenario) *int { return &s.Users }, func(s *Scenario) *int { return &s.Names }, func(s *Scenario) *int { return &s.Rate },
		func(s *Scenario) *int { return &s.Length },
	} {
		search.Steps = append(search.Steps, func(s *Scenario) bool {
			n := of(s)
			*n--
			return *n > 0
		})
	}
	return search.Shrink(failed, runs)
}
