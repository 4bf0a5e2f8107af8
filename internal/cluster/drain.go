package cluster

import (
	"cmp"
	"time"
)

// A Drain is under way in a topology: its spouts read nothing new and its timers do not fire, until
// nimbus has seen it stand still. See package drain.
type Drain struct {
	Since time.Time `json:"since"`
	// Look is the drain.Look.Sum of the last time that all tasks stood still; 0: they have not yet.
	Look uint64 `json:"look,string,omitempty"`
	// Next is the program that the topology goes on with when it is drained; nil: the record's.
	Next *Deploy `json:"next,omitempty"`
	// Hold is set when the record's program or rules have changed. The drain then has no time limit: no
	// input may be read while some task may still run as before.
	Hold bool `json:"hold,omitempty"`
	// Trial is the number for task.Config.Trial while the program has yet to show that it repeats a log which was not drained.
	Trial uint64 `json:"trial,omitempty"`
	// Clean is set while the topology has read nothing since it was drained: any program can go on.
	Clean bool `json:"clean,omitempty"`
}

// A Deploy is what "submit --resume" replaces in a Record.
type Deploy struct {
	Spec     Spec     `json:"spec"`
	Artefact Artefact `json:"artefact"`
	Args     []string `json:"args,omitempty"`
	Sealed   *Sealed  `json:"sealed,omitempty"`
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

// Trial returns the number of the trial that the topology's tasks are on; 0: none.
func (r *Record) Trial() uint64 {
	if r.Drain == nil {
		return 0
	}
	return r.Drain.Trial
}
