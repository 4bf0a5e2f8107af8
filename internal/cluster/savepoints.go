package cluster

import (
	"cmp"

	"github.com/askback/askback/msgid"
)

// Verbs by which users reach the store of a savepoint, as those of request.go. Only nimbus and the topology's workers
// may reach it themselves.
const (
	VerbReadSavepoint  = "read-savepoint"  // Operate: ReadSavepointRequest, ReadSavepointReply
	VerbWriteSavepoint = "write-savepoint" // Operate: WriteSavepointRequest, WriteSavepointReply
	VerbDropSavepoint  = "drop-savepoint"  // Operate: StoreName, an empty object
)

// A StoreName names the store of a savepoint.
type StoreName struct {
	Name string `json:"name"` // of its topology
	ID   string `json:"id"`
}

// Check returns an error unless both names are valid.
func (q *StoreName) Check() error {
	return cmp.Or(CheckName("topology", q.Name, MaxName), CheckName("savepoint", q.ID, msgid.MaxName))
}

// A ReadSavepointRequest asks for the next blocks of a store.
type ReadSavepointRequest struct {
	StoreName
	After uint64 `json:"after,omitempty"` // how many the asker has
}

// A ReadSavepointReply has some blocks in their order; none if there are no more.
type ReadSavepointReply struct {
	Blocks [][]byte `json:"blocks"`
	Bytes  int64    `json:"bytes"` // about those of all blocks of the store
}

// A WriteSavepointRequest uploads a savepoint for a topology that does not exist yet. The first request has Size, and makes the
// store; the others add blocks. SubmitRequest.From then has the same ID, which is new for each upload.
type WriteSavepointRequest struct {
	StoreName
	Size   int64    `json:"size,omitempty"` // of the file, in bytes
	Blocks [][]byte `json:"blocks,omitempty"`
}

// A WriteSavepointReply tells how many bytes the blocks of one request may have.
type WriteSavepointReply struct {
	Most int `json:"most"`
}
