package changelog

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// Encoding waits while so many runs are not stored, and a base while so many of its files are not.
const (
	mostRuns   = 2
	mostOfBase = 2
)

// An outbox holds the files that are not stored yet, in the order of their IDs. Runs that a backend
// appends between snapshots cannot wait: beyond mostRuns they are kept on the local disk. They are
// bounded by the input between two snapshots.
type outbox struct {
	files []pending
	runs  int  // how many of them are runs
	sent  bool // the first is on its way
	spare [][]byte
	dir   string
	err   error
}

type pending struct {
	Upload
	run  bool
	path string // of a run on disk
}

func (o *outbox) add(up Upload) { o.files = append(o.files, pending{Upload: up}) }
func (o *outbox) ofBase() int   { return len(o.files) - o.runs }

func (o *outbox) addRun(up Upload) {
	p := pending{Upload: up, run: true}
	if o.runs++; o.runs > mostRuns && o.dir != "" {
		p.path = filepath.Join(o.dir, up.ID.String()+".run")
		if err := os.WriteFile(p.path, up.buffer, 0o600); err != nil && o.err == nil {
			o.err = fmt.Errorf("%w: %w", ErrLocal, err)
		}
		o.recycle(up.buffer)
		p.Open, p.buffer = func() (io.ReadCloser, error) { return os.Open(p.path) }, nil
	}
	o.files = append(o.files, p)
}

func (o *outbox) recycle(buffer []byte) {
	if buffer != nil && len(o.spare) < mostRuns+1 {
		o.spare = append(o.spare, buffer[:0])
	}
}

// has reports whether a file up to a number is not stored yet.
func (o *outbox) has(number uint64) bool { return len(o.files) > 0 && o.files[0].ID.Number <= number }

func (o *outbox) next() (Upload, bool) {
	if o.sent || len(o.files) == 0 || o.err != nil {
		return Upload{}, false
	}
	o.sent = true
	return o.files[0].Upload, true
}

func (o *outbox) stored() int64 {
	p := o.files[0]
	o.files, o.sent = slices.Delete(o.files, 0, 1), false
	if p.run {
		o.runs--
	}
	o.recycle(p.buffer)
	p.remove()
	return p.Size
}

func (o *outbox) clear() {
	for _, p := range o.files {
		p.remove()
	}
	*o = outbox{dir: o.dir, err: o.err}
}

func (p *pending) remove() {
	if p.path != "" {
		_ = os.Remove(p.path) // else it goes with its directory
	}
}
