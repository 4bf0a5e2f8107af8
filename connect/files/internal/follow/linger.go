package follow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/source"
)

// A writer that is not told of a rotation goes on in the old file, also when that is compressed and deleted. No name
// leads to these lines. So a file that has ended stays open while it may have a writer, and its growth is a loss.

const (
	// lingerFor is for a deleted file of which the system does not tell whether it has a writer. It keeps its space.
	lingerFor    = time.Minute
	maxLingering = 256 // further files are closed at their end
)

// An endedFile is the original of a generation that was read to its end.
type endedFile struct {
	of        *generation
	file      *os.File
	path, dir string
	size      int64 // as it was seen last
	until     time.Time
	grown     bool // no listing finds it, and has grown since the look before
}

// linger hands the open file over to the tracker, at its end.
func (r *follower) linger() {
	_, now, _ := r.g.state()
	if r.file == nil || r.home.packed || now.live { // a live one only yields
		return
	}
	e := &endedFile{of: r.g, file: r.file, path: r.Path, dir: filepath.Dir(r.home.real), size: r.evidence().Size}
	e.until = time.Now().Add(lingerFor)
	if !e.look() {
		return
	}
	t := r.of
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.ended) < maxLingering {
		t.ended, r.file = append(t.ended, e), nil
	}
}

// inSight reports whether surveys find the file. It may have been moved to where no pattern matches it.
func (e *endedFile) inSight() bool {
	_, h, _ := e.of.state()
	return h.LogFile != nil
}

// look reports whether the file is still of interest.
func (e *endedFile) look() bool {
	written, known := fsys.HasWriter(e.file, e.dir) // first: a writer may append and close
	info, err := e.file.Stat()
	switch {
	case err != nil:
		return false
	case fsys.HasName(info) && e.inSight(): // a listing finds what is appended to it
		e.size = info.Size()
		return written
	}
	e.grown = info.Size() > e.size
	e.size = max(e.size, info.Size())
	return e.grown || written || !known && time.Now().Before(e.until)
}

// checkEnded closes the files that can tell no more, and notes those that have grown. The caller holds surveying.
func (t *tracker) checkEnded() {
	t.mu.Lock()
	all := t.ended
	t.ended = nil
	t.mu.Unlock()
	all = slices.DeleteFunc(all, func(e *endedFile) bool {
		if !e.look() {
			e.file.Close()
			return true
		}
		if e.grown {
			t.orphaned = append(t.orphaned, e)
		}
		return e.grown
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = append(t.ended, all...)
}

// checkOrphaned fails for the deleted files that have grown beyond their archives. One that grew before it was
// compressed has lost nothing yet, so it lingers on. The caller holds surveying, and took a survey after checkEnded.
func (t *tracker) checkOrphaned(ctx context.Context) (err error) {
	for _, e := range t.orphaned {
		if _, h, _ := e.of.state(); h.LogFile != nil && h.text.Size >= e.size {
			t.mu.Lock()
			t.ended = append(t.ended, e)
			t.mu.Unlock()
			continue
		}
		e.file.Close()
		if err == nil && t.strict() {
			err = t.loseOrphan(ctx, fmt.Sprint(e.path, e.until), e.path)
		}
	}
	t.orphaned = nil
	return err
}

// loseOrphan fails for the lines that were appended to a file without a name. A restored task cannot open that file, so
// the position keeps its former path.
func (t *tracker) loseOrphan(ctx context.Context, key, path string) error {
	gone := fmt.Errorf("the file that was %s is deleted or moved out of sight, and its writer still appends "+
		"to it, so these lines are lost", path)
	const remedy = "have the rotator tell the writer to reopen its log, or add a pattern for the file's new " +
		"place, and resume with SkipLost"
	if err := t.lose(ctx, key, gone, remedy); err != nil {
		return &source.Lasting{Err: err, Lost: path}
	}
	return nil
}

// stopLingering closes all files that have ended. The caller holds surveying.
func (t *tracker) stopLingering() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range slices.Concat(t.ended, t.orphaned) {
		e.file.Close()
	}
	t.ended, t.orphaned = nil, nil
}
