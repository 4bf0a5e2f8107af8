package clustersim

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A Scenario is all that a run depends on.
type Scenario struct {
	Seed     uint64 `json:"seed"`
	Nimbuses int    `json:"nimbuses"`
	Hosts    int    `json:"hosts"`
	Slots    int    `json:"slots"` // of each host
	Users    int    `json:"users"`
	Names    int    `json:"names"`   // of topologies
	Secured  bool   `json:"secured"` // workers need permissions
	Length   int    `json:"length"`  // seconds with faults
	Rate     int    `json:"rate"`    // faults in 10 s
	Busy     int    `json:"busy"`    // most seconds between two requests of a user
	Faults   Faults `json:"faults"`
	Standbys bool   `json:"standbys,omitempty"` // programs declare standbys, and users drain hosts
	Trouble  bool   `json:"trouble,omitempty"`  // tasks fail or end their process, and handovers park them
	Restores bool   `json:"restores,omitempty"` // programs keep restore points, and users restore them
	Bug      Bug    `json:"bug,omitempty"`
}

// ScenarioOf returns the scenario of a seed.
func ScenarioOf(seed uint64) Scenario {
	r := rand.New(rand.NewPCG(seed, 2))
	s := Scenario{
		Seed: seed, Nimbuses: 1 + r.IntN(3), Hosts: 1 + r.IntN(3), Slots: 1 + r.IntN(3), Users: 1 + r.IntN(2), Names: 1 + r.IntN(3),
		Secured: r.IntN(2) == 0, Length: 8 + r.IntN(17), Rate: 1 + r.IntN(8), Busy: 1 + r.IntN(6),
	}
	switch r.IntN(4) {
	case 0: // those that hurt no worker
		s.Faults = gentle & Faults(r.Uint64())
	case 1: // one kind
		s.Faults = 1 << r.IntN(len(faultNames))
	default:
		s.Faults = AllFaults & Faults(r.Uint64())
	}
	if r.IntN(8) > 0 {
		s.Faults &^= PowerCut
	}
	s.Standbys = r.IntN(2) == 0
	s.Trouble = seed%10 == 0
	return s
}

// ParseScenario reads the result of String.
func ParseScenario(text string) (s Scenario, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return s, fmt.Errorf("clustersim: scenario: %w", err)
	}
	return s, s.check()
}

// String returns the scenario as JSON.
func (s Scenario) String() string {
	text, _ := json.Marshal(s)
	return string(text)
}

func (s *Scenario) check() error {
	if s.Nimbuses < 1 || s.Hosts < 1 || s.Slots < 1 || s.Users < 1 || s.Names < 1 || s.Length < 1 || s.Rate < 0 || s.Busy < 1 || s.Names > 26 {
		return fmt.Errorf("clustersim: scenario %v: want at least one of each, and at most 26 names", s)
	}
	if s.Bug != "" && !slices.Contains(Bugs, s.Bug) {
		return fmt.Errorf("clustersim: no bug is called %q", s.Bug)
	}
	return nil
}

// hands reports whether users ask for all kinds of handover. In the other scenarios they only rescale.
func (s *Scenario) hands() bool { return s.Seed%2 == 0 }

// every is the longest time between two requests of a user.
func (s *Scenario) every() time.Duration { return time.Duration(s.Busy) * time.Second }
