package cluster

import (
	"time"

	"github.com/askback/askback/internal/savepoint"
)

// VerbRestore is a verb as those of request.go. Operate: RestoreRequest, Record.
const VerbRestore = "restore"

// The handovers of restore points.
const (
	// ForPoint takes one. It gives way to each request, and leaves no HandoverResult.
	ForPoint HandoverKind = "restore point"
	// ForRestore has the next instance begin from it. The present one writes nothing for that.
	ForRestore HandoverKind = "restore"
)

// Restoring follows Preparing in a handover ForRestore: the next instance is on probation.
const Restoring HandoverStep = "restoring"

// Points is a program's wish for restore points.
type Points struct {
	Keep  bool          `json:"keep,omitempty"`
	Every time.Duration `json:"every,omitempty"` // 0: as their cost allows
}

// A Point is the restore point of a topology, and how tasks begin from it.
type Point struct {
	savepoint.Point
	Start Start `json:"start"`
	// Before has earlier ones, newest first, while a power cut may damage it.
	Before []Point `json:"before,omitempty"`
}

// All returns a point, which may be nil, and those before it, each by itself.
func (p *Point) All() []Point {
	if p == nil {
		return nil
	}
	return append([]Point{{Point: p.Point, Start: p.Start}}, p.Before...)
}

// Follow makes a new point the successor of another, which may be nil.
func (p *Point) Follow(replaced *Point) {
	if all := replaced.All(); all != nil {
		p.Before = savepoint.Before(all[0], all[1:])
	}
}

// PointOf returns the savepoint of a Start as a restore point.
func PointOf(s Start, at time.Time) *Point {
	return &Point{Point: savepoint.Point{ID: s.ID, At: at, Began: s.Choices}, Start: s}
}

// A RestoreRequest asks that a topology go on from its restore point with the program that it has.
// For another one there is a SubmitRequest with Upgrade and Choices.Restore.
type RestoreRequest struct {
	Name    string            `json:"name"`
	Choices savepoint.Choices `json:"choices,omitzero"`
	DryRun  bool              `json:"dry_run,omitempty"` // only for HandoverResult.Findings
	Nonce   string            `json:"nonce"`
}

// MostFindings bounds those of a worker, and of a result.
const MostFindings = 50

// Is reports whether a handover, which may be nil, is of a kind.
func (h *Handover) Is(kind HandoverKind) bool { return h != nil && h.Kind == kind }

// Restorable returns an error unless the topology has a restore point.
func (r *Record) Restorable() error {
	if r.Point == nil {
		return CodeConflict.Errorf("%s has no restore point: upgrade and savepoint keep its state, also if it has failed; only if they cannot, kill it, and submit it --from a savepoint", r.Spec.Name)
	}
	return nil
}

// fromPoint has the record's successor begin from the restore point. A second attempt is without
// the choices that the plan began with: the program may be the one that wrote the point.
func (r *Record) fromPoint(s *Record) {
	h, start := r.Handover, r.Point.Start
	start.Choices, start.Tasks, start.Written, start.Probation = h.Next.Choices, 0, true, true
	if h.Attempt == 1 {
		start.Choices = r.Point.With(start.Choices)
	}
	if s.Start = &start; h.DryRun {
		s.Status, s.Stopped = Inactive, true
	} else if s.Status == Failed {
		s.Status, s.Since, s.Stopped = Active, h.Since, false
	}
}
