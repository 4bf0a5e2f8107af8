package view

import (
	"cmp"
	"slices"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// A Standby is one that a task has, or lacks though its program declares it.
type Standby struct {
	Task        msgid.Alias `json:"task"`
	Worker      string      `json:"worker,omitempty"`   // "supervisor/slot"; left out in a local run, and if it has no place
	State       string      `json:"state"`              // ready, loading; starting before its worker reports it; none if it has no place
	Ready       bool        `json:"ready"`              // it can take over
	Incoming    bool        `json:"incoming,omitempty"` // the task is about to move there
	LagSeconds  float64     `json:"lag_seconds"`        // since it last had all that the task's log had; while loading, since its start
	BehindBytes int64       `json:"behind_bytes"`       // that it has yet to read
	StateBytes  int         `json:"state_bytes"`        // the memory that its state takes
	Loads       int         `json:"loads"`              // how often it has read the whole state
	Reason      string      `json:"reason,omitempty"`   // why there is none, or why it does not follow
}

// Reports is whether the figures are known.
func (s Standby) Reports() bool { return s.Ready || s.State == "loading" }

// Standbys returns those of a topology, on a cluster or in a local run.
func Standbys(d *cluster.Description) (v []Standby) {
	all := slices.Clone(d.Standbys)
	for _, t := range cluster.Reported(d.Workers...) {
		if t.Standby != nil && len(d.Standbys) == 0 { // a local run
			all = append(all, cluster.StandbyStatus{Standby: *t.Standby})
		}
	}
	for _, s := range all {
		state := "loading"
		switch {
		case s.Ready:
			state = "ready"
		case s.Why != "" && s.Worker == "":
			state = "none"
		case s.Why != "":
			state = "starting"
		}
		v = append(v, Standby{
			Task: s.Alias, Worker: s.Worker, State: state, Ready: s.Ready, Incoming: s.Incoming, LagSeconds: s.Lag.Seconds(),
			BehindBytes: s.Behind, StateBytes: s.StateBytes, Loads: s.Loads, Reason: cmp.Or(s.Why, s.Error),
		})
	}
	return v
}

// A HostDrain is what is left on a supervisor: askback drain-host.
type HostDrain struct {
	Name     string   `json:"name"`
	Drained  bool     `json:"drained"` // it gets no workers
	Tasks    int      `json:"tasks"`
	Standbys int      `json:"standbys"`
	Workers  int      `json:"workers"`         // that are placed there, or have yet to end
	Waits    []string `json:"waits,omitempty"` // what each topology with tasks there waits for, in words
}
