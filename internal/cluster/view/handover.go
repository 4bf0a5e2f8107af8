package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// A Handover moves the state of a topology: to a savepoint, to another program, or to other numbers of tasks.
type Handover struct {
	Kind         string    `json:"kind"` // savepoint, upgrade, rollback, rescale, rotation, scrub, start, restore
	By           string    `json:"by,omitempty"`
	BeganAt      time.Time `json:"began_at,omitzero"` // of one that is under way
	Doing        string    `json:"doing,omitempty"`   // of one that is under way
	EndedAt      time.Time `json:"ended_at,omitzero"`
	Failed       string    `json:"failed,omitempty"`        // why; left out: it has not
	SHA256       string    `json:"sha256,omitempty"`        // of the program that runs since, or was to run
	Detail       string    `json:"detail,omitempty"`        // what has changed, or where a savepoint was to be written
	PauseSeconds float64   `json:"pause_seconds,omitempty"` // for which the topology read no input
}

// A Move is a program that takes over some state: askback upgrade and rollback.
type Move struct {
	Changes  []Change  `json:"changes"`            // of a rollback there are none
	Handover *Handover `json:"handover,omitempty"` // left out with --dry-run, and if a change is refused
	Topology *Topology `json:"topology,omitempty"` // afterwards; left out likewise
}

// A Restore is the outcome of askback restore, or of its dry run.
type Restore struct {
	Handover *Handover `json:"handover"`
	Findings []string  `json:"findings,omitempty"` // which input is lost, and which output comes again
}

// A Change is one thing that becomes of the state of a step.
type Change struct {
	Step   string `json:"step"`
	Action string `json:"action"`           // kept, added, removed, dormant, dropped, renamed, rescaled, converted, refused, warning
	Detail string `json:"detail,omitempty"` // of a refusal the reason, with the remedy
}

// A Savepoint is a file with the state of a topology: askback savepoint.
type Savepoint struct {
	File         string      `json:"file"`
	SizeBytes    int64       `json:"size_bytes"`
	ID           string      `json:"id"`
	Topology     string      `json:"topology"` // in a cluster its instance
	CreatedAt    time.Time   `json:"created_at,omitzero"`
	Steps        []SavedStep `json:"steps"`                   // by name
	PauseSeconds float64     `json:"pause_seconds,omitempty"` // for which the topology read no input; left out with --check
	Stopped      bool        `json:"stopped,omitempty"`       // the topology stays stopped at it
	Removed      []string    `json:"removed,omitempty"`       // older files, with --keep
}

// A SavedStep is one step of a Savepoint.
type SavedStep struct {
	Name      string   `json:"name"`
	Role      string   `json:"role,omitempty"` // source, sink
	Tasks     int      `json:"tasks"`
	Tables    []string `json:"tables"`  // the parts of its state; none: it keeps no state
	Entries   int64    `json:"entries"` // one that changed while it was written counts again
	SizeBytes int64    `json:"size_bytes"`

	InFlightTuples int64 `json:"in_flight_tuples,omitempty"` // that wait for it
}

// OfResult returns the view of a handover that has ended.
func OfResult(h *cluster.HandoverResult) *Handover {
	return &Handover{Kind: string(h.Kind), By: h.By, EndedAt: h.At, Failed: h.Failed, SHA256: h.Program, Detail: h.Detail, PauseSeconds: h.Pause.Seconds()}
}

// OfChanges returns the view of a move that is only planned.
func OfChanges(all savepoint.Changes) *Move {
	return &Move{Changes: each(all, func(c *savepoint.Change) *Change {
		return &Change{Step: c.Step, Action: string(c.Action), Detail: c.Detail}
	})}
}

// OfSavepoint returns the view of a file of so many bytes.
func OfSavepoint(file savepoint.File, size int64, m *savepoint.Manifest) *Savepoint {
	v := &Savepoint{File: string(file), SizeBytes: size, ID: m.ID, Topology: m.Topology, CreatedAt: m.Created.UTC(), Steps: []SavedStep{}}
	for _, s := range m.Steps {
		tables := each(s.Tables, func(t *savepoint.Table) *string { return &t.Name })
		v.Steps = append(v.Steps, SavedStep{Name: s.Name, Role: string(s.Role), Tasks: s.Tasks, Tables: tables, Entries: s.Entries, SizeBytes: s.Bytes, InFlightTuples: m.InFlightTo(s.Name)})
	}
	return v
}

// handovers sets what a record has of handovers and programs.
func (v *Topology) handovers(r *cluster.Record) {
	v.Parked = r.Parked.Names()
	if r.Point != nil {
		v.RestorePointAt = r.Point.At
	}
	if h := r.Handover; h != nil && !h.Is(cluster.ForPoint) {
		v.Handover = &Handover{Kind: string(h.Kind), By: h.By, BeganAt: h.Since, Doing: h.Doing}
	}
	for _, h := range r.Ended() {
		v.Handovers = append(v.Handovers, *OfResult(&h))
	}
	if p := r.Previous; p != nil {
		v.PreviousProgram = &Program{SHA256: p.Artefact.SHA256, SizeBytes: p.Artefact.Size, Args: p.Args, Secrets: p.Secrets().Names()}
	}
}

// ParkedText tells why a topology reads no input, if parking is the reason; else it returns "".
func ParkedText(r *cluster.Record) string {
	switch {
	case r.Parked != "":
		return "parked, with their state and their input: " + strings.Join(r.Parked.Names(), ", ")
	case r.Start.Flushes():
		return "the sources wait until the tuples that were in flight are processed"
	}
	return ""
}

// HandoverText describes the handover that is under way in a topology; "" if there is none.
func HandoverText(r *cluster.Record) string {
	switch h := r.Handover; {
	case h == nil, h.Is(cluster.ForPoint):
		return ""
	case h.Doing == "":
		return fmt.Sprintf("%s under way", h.Kind)
	default:
		return fmt.Sprintf("%s under way: %s", h.Kind, h.Doing)
	}
}
