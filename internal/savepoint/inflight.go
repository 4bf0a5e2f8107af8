package savepoint

import (
	"slices"
	"strings"
)

// FlightLane stands for the step of the entries with tuples in flight. No step can have this name.
// Package inflight writes and reads them.
const FlightLane = "in flight"

// FlightSuffix makes of a step's name the text of Drop for the tuples that wait for it.
const FlightSuffix = ".in-flight"

// A Link leads from an output of one step to the ports of another, by a channel or a call.
type Link struct {
	From   string `json:"from"`
	Output string `json:"output,omitempty"` // "": the main one
	To     string `json:"to"`
	Ports  []int  `json:"ports"`
	Of     int    `json:"of"` // how many ports To has

	Fields   []string `json:"fields,omitempty"`
	Combined bool     `json:"combined,omitempty"` // its values are those of Combine
	Pinned   bool     `json:"pinned,omitempty"`   // a tuple is for one task of To, whatever its key: a broadcast, or direct
}

// A Flight is what waits on one link, whose reader was parked.
type Flight struct {
	Link
	ID     string   `json:"id"`               // the Table of its entries
	Others []string `json:"others,omitempty"` // steps that have read the same output
	Branch []string `json:"branch,omitempty"` // To, and all steps after it
	Beside []string `json:"beside,omitempty"` // the same of Others
	Tuples int64    `json:"tuples"`
	// Spread reports that a sender has had several channels for them.
	Spread bool `json:"spread,omitempty"`
	// Passive are the steps of Branch without which all values would keep their paths, as far as
	// they have an order: each task reads one sender, which has no other.
	Passive []string `json:"passive,omitempty"`
	// Behind are the steps of the reader's operator, if what waits has event time. Their tasks may
	// then stand at different times.
	Behind []string `json:"behind,omitempty"`
	// Away are the sinks among these steps whose output was down. With Unsure, To is a sink whose
	// output may have some of the tuples.
	Away   []string `json:"away,omitempty"`
	Unsure bool     `json:"unsure,omitempty"`
}

// InFlight returns how many tuples are.
func (m *Manifest) InFlight() (n int64) {
	for _, f := range m.Flights {
		n += f.Tuples
	}
	return n
}

// InFlightTo returns how many of them wait for a step.
func (m *Manifest) InFlightTo(step string) (n int64) {
	for _, f := range m.Flights {
		if f.To == step {
			n += f.Tuples
		}
	}
	return n
}

func (m *Manifest) addFlights(more []Flight) {
	for _, f := range more {
		i, known := slices.BinarySearchFunc(m.Flights, f.ID, func(f Flight, id string) int { return strings.Compare(f.ID, id) })
		if !known {
			m.Flights = slices.Insert(m.Flights, i, f)
		} else if m.Flights[i].Tuples += f.Tuples; f.Behind != nil {
			m.Flights[i].Behind = f.Behind
		}
		if m.Flights[i].Unsure = m.Flights[i].Unsure || f.Unsure; f.Away != nil {
			m.Flights[i].Away = f.Away
		}
	}
}
