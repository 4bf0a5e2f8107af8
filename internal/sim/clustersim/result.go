package clustersim

import (
	"fmt"
	"strings"
	"time"
)

// A Result is the outcome of a scenario's run.
type Result struct {
	Scenario  Scenario `json:"scenario"`
	Violation string   `json:"violation"` // what was violated, and how; "" if nothing
	Invariant string   `json:"invariant"` // its name, as in "I8"
	Hash      uint64   `json:"hash"`      // of all that happened: two runs of a scenario have the same
	Trace     string   `json:"trace"`     // the last things that happened, of a violation

	Steps   uint64        `json:"steps"`   // events
	Settled time.Duration `json:"settled"` // after the faults had healed
	Time    time.Duration `json:"time"`    // of the world
	Tally
}

// A Tally counts what happened.
type Tally struct {
	Faults      int `json:"faults"`  // that were scheduled
	Crashes     int `json:"crashes"` // of processes and hosts
	PowerCuts   int `json:"power_cuts"`
	Lost        int `json:"lost"` // messages
	LostAnswers int `json:"lost_answers"`
	Terms       int `json:"terms"`    // of nimbuses
	Requests    int `json:"requests"` // of users
	Answers     int `json:"answers"`  // that were not refusals
	Starts      int `json:"starts"`   // of worker processes
	Adopted     int `json:"adopted"`
	Fenced      int `json:"fenced"` // appends
	Events      int `json:"events"`
	Promotions  int `json:"promotions"` // of standbys
	Moves       int `json:"moves"`      // of tasks to a worker that has followed them for that

	Handovers outcomes      `json:"-"`
	Restores  restoreCounts `json:"-"`
}

func (r *Result) over() bool { return r.Violation != "" }

// String is "good", or the violation with the last things that happened.
func (r *Result) String() string {
	if r.Violation == "" {
		return "good"
	}
	return fmt.Sprintf("%sViolation of %s: %s\nScenario %v", r.Trace, r.Invariant, r.Violation, r.Scenario)
}

// Run runs a scenario. An error means that the scenario is invalid; a violation is part of the result.
func Run(s Scenario) (*Result, error) {
	w, err := newWorld(s)
	if err != nil {
		return nil, err
	}
	w.run()
	return w.result, nil
}

// Bounds of the phase without faults.
const (
	healedWithin = 30 * time.Second // by then all must be as it must be
	stays        = 4 * time.Second  // and stay so
)

// run runs the scenario: a phase with faults, and one without, at whose end everything must be as users were promised.
func (w *World) run() {
	w.faulty = true
	for _, n := range w.nimbuses {
		w.at(w.between(0, time.Second), n.start)
	}
	for _, h := range w.hosts {
		w.at(w.between(0, time.Second), func() {
			if !h.supervisor.alive && h.boot == 0 {
				h.start()
			}
		})
	}
	for _, u := range w.users {
		u.start()
	}
	w.at(time.Second, w.faults)
	w.until(time.Duration(w.scenario.Length) * time.Second)
	if !w.result.over() {
		w.heal()
		w.settle()
	}
	w.result.Hash, w.result.Time = w.trace.hash, w.now
	if w.result.over() {
		w.result.Trace = w.trace.last()
	}
	for _, n := range w.nimbuses {
		if n.term != nil {
			n.term.abandon()
		}
	}
}

// settle lets the world come to rest.
func (w *World) settle() {
	healed, since := w.now, time.Duration(-1)
	for !w.result.over() {
		w.until(w.now + 500*time.Millisecond)
		why := w.judge()
		switch {
		case why != "" && w.now > w.deadline(healed):
			invariant, what, _ := strings.Cut(why, " ")
			w.violate(invariant, "%v after all faults have healed: %s", w.now-healed, what)
		case why != "":
			since = -1
		case since < 0:
			since = w.now
		case w.now-since >= stays:
			w.result.Settled = since - healed
			return
		}
	}
}
