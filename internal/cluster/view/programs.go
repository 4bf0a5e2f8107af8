package view

import (
	"time"

	"github.com/askback/askback/internal/cluster"
)

// Programs are the programs in the object store: askback programs.
type Programs struct {
	Programs []StoredProgram `json:"programs"` // the oldest first
}

// A StoredProgram is one program of Programs.
type StoredProgram struct {
	SHA256     string    `json:"sha256"`
	SizeBytes  int64     `json:"size_bytes"`
	UploadedAt time.Time `json:"uploaded_at"`
	UploadedBy string    `json:"uploaded_by,omitempty"` // left out in a cluster without credentials
	Topologies []string  `json:"topologies"`            // that have it, or are about to
	Removed    bool      `json:"removed"`               // by this command
}

// OfPrograms returns the view of programs.
func OfPrograms(r *cluster.ProgramsReply) *Programs {
	return &Programs{each(r.Programs, func(p *cluster.Program) *StoredProgram {
		users := append([]string{}, p.Topologies...)
		return &StoredProgram{SHA256: p.SHA256, SizeBytes: p.Size, UploadedAt: p.Uploaded, UploadedBy: p.By, Topologies: users, Removed: p.Removed}
	})}
}
