package changelog

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/base/failure"
)

// An ID names a file among those of its task. No ID is used twice.
type ID struct {
	Incarnation uint32
	Writer      uint64 // tells two incarnations of one number apart; see checkpoint.Options.ID
	Number      uint64 // goes up with each file of the writer
}

func (id ID) String() string { return fmt.Sprintf("%d-%x-%d", id.Incarnation, id.Writer, id.Number) }

// A File is a stored file.
type File struct {
	ID ID
	Content
}

// Content tells files apart by what is in them.
type Content struct {
	Name string // for the backend; may be empty
	Size int64
	Sum  uint64 // xxHash64
}

// An Upload is a file that is to be stored.
type Upload struct {
	File
	// Open may be called from any goroutine, and more than once.
	Open func() (io.ReadCloser, error)

	buffer []byte // to be used again when it is stored
}

// InMemory returns the upload of some bytes, without an ID.
func InMemory(data []byte) Upload {
	return Upload{
		File: File{Content: Content{Size: int64(len(data)), Sum: xxhash.Sum64(data)}},
		Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil },
	}
}

// InBuffer is InMemory for bytes in a Log.Buffer, which goes back to the log.
func InBuffer(data []byte) Upload {
	up := InMemory(data)
	up.buffer = data
	return up
}

// Needs describes the files that a full snapshot, or any snapshot that descends from it, may need.
// The zero value needs all.
type Needs struct {
	Files map[ID]bool
	From  ID // it and all later ones are needed too
}

// Has reports whether a file may be needed.
func (n Needs) Has(id ID) bool {
	if id.Incarnation == n.From.Incarnation {
		return id.Writer != n.From.Writer || id.Number >= n.From.Number || n.Files[id]
	}
	return id.Incarnation > n.From.Incarnation || n.Files[id]
}

var (
	// ErrDamaged occurs when a manifest or a stored file is not as it was written.
	ErrDamaged = failure.New(failure.Damaged, "stored keyed state is damaged")
	// ErrLocal marks a fault of the local disk: it is full, fails, or has damaged a file. It is an
	// outage: the task is restored from the stored files when the disk works again.
	ErrLocal = errors.New("the local disk of keyed state has failed")
)
