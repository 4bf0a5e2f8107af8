package cluster

import (
	"cmp"
	"time"

	"github.com/askback/askback/internal/lifecycle"
)

// A Drain is under way in a topology: its spouts read nothing new and its timers do not fire, until
// nimbus has seen it stand still. See package lifecycle.
type Drain struct {
	Since time.Time `json:"since"`
	Look  uint64    `json:"look,string,omitempty"` // see lifecycle.State
	// Next is the program that the topology goes on with when it is drained; nil: the record's.
	Next *Deploy `json:"next,omitempty"`

	// See lifecycle.State.
	Hold  bool   `json:"hold,omitempty"`
	Trial uint64 `json:"trial,omitempty"`
	Clean bool   `json:"clean,omitempty"`
}

// A Deploy is what "submit --resume" replaces in a Record.
type Deploy struct {
	Spec     Spec     `json:"spec"`
	Artefact Artefact `json:"artefact"`
	Args     []string `json:"args,omitempty"`
	Sealed   *Sealed  `json:"sealed,omitempty"`
	Kept     *Kept    `json:"kept,omitempty"` // see Record
	By       string   `json:"by,omitempty"`
	Nonce    string   `json:"nonce"`
}

// A Version is that of a plan under the rules of a stored format; see package rules.
type Version struct {
	Format int    `json:"format"`
	Plan   uint64 `json:"plan,string"`
}

// Next returns the program that waits for the topology's drain, or nil.
func (r *Record) Next() *Deploy {
	if r.Drain == nil {
		return nil
	}
	return r.Drain.Next
}

// Plan returns the version of the plan as the record's program prints it.
func (r *Record) Plan() uint64 {
	if len(r.Spec.Versions) > 0 {
		return r.Spec.Versions[0].Plan
	}
	return cmp.Or(r.Written.Plan, r.Spec.Plan)
}

// Lifecycle returns the state of the coordinator, which the record stores in several fields.
func (r *Record) Lifecycle() lifecycle.State {
	s := lifecycle.Persisted{
		Stopped: r.Stopped, Unsettled: r.Start != nil, Parked: r.Parked, Flush: r.Start.Flushes(),
		Outdated: len(r.Spec.Versions) > 0 && r.Written.Format < r.Spec.Versions[0].Format,
	}
	replacing := func() { s.Goal, s.Phase, s.Parked = lifecycle.ToReplace, lifecycle.Draining, "" }
	switch d, h := r.Drain, r.Handover; {
	case r.Start != nil && r.Start.Probation:
		s.Phase = lifecycle.Starting
	case d != nil:
		if d.Next != nil {
			replacing()
		}
		s.Look, s.Hold, s.Trial, s.Clean = d.Look, d.Hold, d.Trial, d.Clean
	case h.Is(ForRestore): // less output comes again
		s.Stopped = s.Stopped || !h.DryRun
	case s.Flush:
		s.Look = r.Start.Look
	}
	if h := r.Handover; h.Saves() { // also within a Hold that trouble keeps from its end
		s.Goal, s.Phase, s.Attempt, s.Look, s.StopAfter = h.Goal(), h.Step, h.Attempt, h.Look, h.Stop
		s.Routine = h.Is(ForPoint)
	}
	return lifecycle.Load(s)
}
