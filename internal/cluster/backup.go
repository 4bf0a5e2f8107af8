package cluster

import (
	"slices"
	"time"
)

// VerbEndSavepoint is a verb as those of request.go. Operate: EndSavepointRequest, Record.
const VerbEndSavepoint = "end-savepoint"

// An EndSavepointRequest reports what has become of the file of a savepoint. A failure also ends
// the savepoint if the tasks still write it.
type EndSavepointRequest struct {
	Name   string `json:"name"`
	Nonce  string `json:"nonce"`            // of the SavepointRequest
	Failed string `json:"failed,omitempty"` // why there is no file; "": it is whole
}

// A Backup is how a topology's savepoint files stand.
type Backup struct {
	At    time.Time     `json:"at,omitzero"`     // of the newest that is whole
	Every time.Duration `json:"every,omitempty"` // of the last schedule; 0: there was none
}

// Fetching reports whether this is a savepoint whose file is being written.
func (h HandoverResult) Fetching() bool { return h.Unconfirmed && h.Failed == "" }

// Ended returns the Handovers that are listed for users.
func (r *Record) Ended() []HandoverResult {
	return slices.DeleteFunc(slices.Clone(r.Handovers), HandoverResult.Fetching)
}
