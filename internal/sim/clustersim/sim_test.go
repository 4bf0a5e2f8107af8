package clustersim

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
)

var (
	schedules = flag.Uint64("seeds", nightly.Seeds[uint64](600, 3000), "schedules of TestSweep")
	origin    = flag.Uint64("first", 1, "first seed of TestSweep")
)

// TestSweep runs many schedules. None may violate an invariant.
func TestSweep(t *testing.T) {
	n := *schedules
	report, err := Sweep(*origin, n, 1, ScenarioOf, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v", report)
	for _, r := range report.Failures[:min(2, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	if report.Violations > 0 {
		t.Errorf("%d violations", report.Violations)
	}
	c := report.Total
	if c.Crashes == 0 || c.PowerCuts == 0 || c.Lost == 0 || c.LostAnswers == 0 || c.Terms == 0 || c.Answers == 0 || c.Starts == 0 ||
		c.Adopted == 0 || c.Fenced == 0 || c.Promotions == 0 || c.Moves == 0 {
		t.Errorf("some fault did not happen at all: %+v", c)
	}
	if h := c.Handovers; min(h.Savepoints, h.Stops, h.Upgrades, h.Rollbacks, h.Rescales, h.Scrubs, h.Starts, h.Resumed, h.Retried, h.Failed) == 0 {
		t.Errorf("some handover did not happen at all: %v", &c.Handovers)
	}
}

// Standbys, moves and drains meet each other more often with three hosts and busy users.
func TestStandbys(t *testing.T) {
	report, err := Sweep(*origin, *schedules/4, 1, func(seed uint64) Scenario {
		s := ScenarioOf(seed)
		s.Standbys, s.Hosts, s.Busy = true, 3, 2
		s.Faults |= []Faults{0, WorkerCrash, WorkerCrash | HostCrash}[seed%3]
		return s
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d promotions, %d planned moves\n%v", report.Total.Promotions, report.Total.Moves, report)
	for _, r := range report.Failures {
		t.Errorf("%v", r)
	}
}

// A scenario repeats exactly: the same hash of all that happened.
func TestReplay(t *testing.T) {
	for seed := range nightly.Seeds[uint64](60, 60) {
		s := ScenarioOf(seed)
		a, err := Run(s)
		if err != nil {
			t.Fatal(err)
		}
		again, err := ParseScenario(s.String())
		if err != nil {
			t.Fatal(err)
		}
		b, err := Run(again)
		if err != nil {
			t.Fatal(err)
		}
		if a.Hash != b.Hash || a.Steps != b.Steps || a.Tally != b.Tally {
			t.Errorf("seed %d: hash %x, then %x; events %d, then %d", seed, a.Hash, b.Hash, a.Steps, b.Steps)
		}
	}
}

// Without faults every worker starts once, no worker is given up, and no request waits for long.
func TestNoFaults(t *testing.T) {
	for seed := range nightly.Seeds[uint64](50, 200) {
		s := ScenarioOf(seed)
		s.Faults = 0
		r, err := Run(s)
		if err != nil {
			t.Fatal(err)
		}
		if r.Violation != "" || r.Terms != 1 || r.Faults+r.Crashes+r.Lost > 0 {
			t.Fatalf("%+v\n%v", r.Tally, r)
		}
	}
}

func TestScenarioErrors(t *testing.T) {
	good := ScenarioOf(1)
	for name, change := range map[string]func(*Scenario){
		"hosts": func(s *Scenario) { s.Hosts = 0 },
		"names": func(s *Scenario) { s.Names = 27 },
		"bug":   func(s *Scenario) { s.Bug = "heisenbug" },
		"rate":  func(s *Scenario) { s.Rate = -1 },
	} {
		s := good
		change(&s)
		if _, err := Run(s); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	for _, text := range []string{"", "{", `{"seed":1}`, `{"nonsense":1}`, `{"faults":"gravity"}`} {
		if _, err := ParseScenario(text); err == nil {
			t.Errorf("%q: no error", text)
		}
	}
	if f, err := ParseFaults("all"); err != nil || f != AllFaults || f.String() == "none" {
		t.Errorf("all faults: %v, %v", f, err)
	}
	if f, err := ParseFaults(AllFaults.String()); err != nil || f != AllFaults {
		t.Errorf("%v read back as %v, %v", AllFaults, f, err)
	}
}

// The clocks of a process: durations are measured by the monotonic one, and records hold the wall's.
func TestStamp(t *testing.T) {
	a, b := stamp(time.Second, 0), stamp(3*time.Second, -time.Hour)
	if d := b.Sub(a); d != 2*time.Second {
		t.Errorf("the monotonic clock has gone on by %v", d)
	}
	if d := b.Round(0).Sub(a.Round(0)); d != 2*time.Second-time.Hour {
		t.Errorf("the wall clock has gone on by %v", d)
	}
	if !a.Before(b) || !b.Round(0).Before(a.Round(0)) || !a.Add(2*time.Second).Equal(stamp(3*time.Second, 0)) {
		t.Error("moments are not in their order")
	}
	if got := stamp(0, 0).Round(0).UTC().Format(time.RFC3339Nano); got != "2026-11-21T08:00:00Z" {
		t.Errorf("a world begins at %s", got)
	}
}

// A violation is made smaller, and the smaller one shows the same.
func TestShrink(t *testing.T) {
	s := ScenarioOf(1)
	s.Bug, s.Faults = PlacedTwice, AllFaults
	r, err := Run(s)
	for ; err == nil && r.Violation == ""; r, err = Run(s) {
		s.Seed++
	}
	if err != nil {
		t.Fatal(err)
	}
	small := Shrink(r, 200)
	if small.Invariant != r.Invariant || small.Scenario.Faults == AllFaults || small.Trace == "" {
		t.Errorf("%v from %v", small.Scenario, s)
	}
}

func Example() {
	r, err := Run(ScenarioOf(42))
	if err != nil {
		fmt.Println(err)
		return
	}
	again, _ := Run(ScenarioOf(42))
	fmt.Println(r, r.Hash == again.Hash)
	// Output: good true
}

// TestRegressions runs families of schedules that have failed once.
func TestRegressions(t *testing.T) {
	text, err := os.ReadFile("testdata/regressions.txt")
	if err != nil {
		t.Fatal(err)
	}
	for n, line := range strings.Split(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		s, err := ParseScenario(line)
		if err != nil {
			t.Fatalf("line %d: %v", n+1, err)
		}
		for range nightly.Seeds(40, 40) {
			r, err := Run(s)
			if err != nil {
				t.Fatal(err)
			}
			if r.Violation != "" {
				t.Errorf("line %d: %v", n+1, r)
				break
			}
			s.Seed++
		}
	}
}
