package cluster

import (
	"time"

	"github.com/askback/askback/internal/savepoint"
)

// Verbs that move or read the state of a topology, as those of request.go.
const (
	VerbSteps     = "steps"     // Operate: NameRequest, savepoint.Manifest. Nimbus asks each worker the same, without a request
	VerbRollback  = "rollback"  // Operate: RollbackRequest, Record
	VerbSavepoint = "savepoint" // Operate: SavepointRequest, Record
)

// A HandoverKind is what a handover is for.
type HandoverKind string

// The kinds.
const (
	ForSavepoint HandoverKind = "savepoint"
	ForUpgrade   HandoverKind = "upgrade"
	ForRollback  HandoverKind = "rollback"
	ForRescale   HandoverKind = "rescale"
	ForStart     HandoverKind = "start" // of a new topology from a savepoint
)

// A Handover is under way: the tasks of a topology write their state to a savepoint.Store, and those of
// the next instance, if there is one, read it.
type Handover struct {
	Kind  HandoverKind `json:"kind"`
	Nonce string       `json:"nonce"` // of the request
	// ID names the savepoint and its store. Each attempt has another one.
	ID    string    `json:"id"`
	Since time.Time `json:"since"`
	By    string    `json:"by,omitempty"`
	// Doing tells a user which step it is at.
	Doing string `json:"doing,omitempty"`
}

// A HandoverResult is how a handover has ended.
type HandoverResult struct {
	Kind  HandoverKind `json:"kind"`
	Nonce string       `json:"nonce"`
	ID    string       `json:"id"`
	At    time.Time    `json:"at"`
	By    string       `json:"by,omitempty"`
	// Failed is why the topology goes on as it was; "" if the handover is done.
	Failed string `json:"failed,omitempty"`
	// Program is the SHA-256 of the program that runs, or was to run, and Detail says what has changed,
	// or where a savepoint was to be written.
	Program string `json:"program,omitempty"`
	Detail  string `json:"detail,omitempty"`
	// Pause is how long the topology has read no input.
	Pause time.Duration `json:"pause,omitempty"`
}

// Handed returns the result of the handover that a request has begun; nil if it has none yet.
func (r *Record) Handed(nonce string) *HandoverResult {
	for i := range r.Handovers {
		if r.Handovers[i].Nonce == nonce {
			return &r.Handovers[i]
		}
	}
	return nil
}

// A RollbackRequest asks that a topology's state move to the program that it had before its last upgrade.
type RollbackRequest struct {
	Name    string            `json:"name"`
	Choices savepoint.Choices `json:"choices,omitzero"`
	Nonce   string            `json:"nonce"`
}

// A SavepointRequest asks that a topology's tasks write their state. The store is there to be read when
// the record has a HandoverResult.
type SavepointRequest struct {
	Name string `json:"name"`
	// Stop leaves the topology stopped at the savepoint: it reads nothing and fires no timer until it is activated.
	Stop  bool   `json:"stop,omitempty"`
	Dest  string `json:"dest,omitempty"` // for HandoverResult.Detail
	Nonce string `json:"nonce"`
}

// A Previous is the program that a topology had before an upgrade.
type Previous struct {
	Deploy
	Parallel map[string]int `json:"parallel,omitempty"` // that its Spec is for
	// Rename undoes the renames of the upgrade, as savepoint.Choices.Rename.
	Rename map[string]string `json:"rename,omitempty"`
}
