package checkpoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// files is what a writer knows about the files of its task. A file is garbage for one of two reasons, and
// no power cut undoes either:
//
//   - The oldest snapshot in the log does not need it.
//   - It is an orphan: no snapshot lists it, and a later incarnation than its own is synced.
type files struct {
	used      bool                  // the task has any; if not, the log is not asked
	inherited map[changelog.ID]bool // listed by the chain that this writer goes on from
	oldest    changelog.Needs
	settled   census
	stale     bool // oldest or settled has changed since the garbage was listed
	garbage   []changelog.ID
}

// A census has the files that the snapshots in the synced part of a log list, whether accepted or not.
type census struct {
	listed      map[changelog.ID]bool
	incarnation msgid.Incarnation // the newest in that part: earlier ones commit nothing any more
}

// How many files a Purge removes. Each costs the server some milliseconds, while determinants wait.
const (
	removeAtOnce   = 8
	removeWhenFull = 256
)

// needs returns what Options.Needs says of a snapshot of some writer, and whether that has a manifest. One
// without needs no file of an earlier incarnation.
func (o *Options) needs(snapshot []byte, by line) (changelog.Needs, bool) {
	if o.Needs == nil {
		return changelog.Needs{}, false
	}
	if len(snapshot) > 0 {
		if needs, ok := o.Needs(snapshot); ok {
			return needs, true
		}
	}
	return changelog.Needs{From: changelog.ID{Incarnation: uint32(by.incarnation), Writer: by.id.writer}}, false
}

// resumeFiles forgets what was known of a log that may be another one now.
func (w *Writer) resumeFiles(s *scan) {
	w.abandonFile()
	w.files = files{used: w.files.used || s.files, inherited: map[changelog.ID]bool{}}
	for _, snap := range s.snaps {
		needs, _ := w.opt.needs(snap.data, line{})
		maps.Copy(w.files.inherited, needs.Files)
	}
	w.files.used = w.files.used || len(w.files.inherited) > 0
}

// wanted reports whether a file must stay.
func (w *Writer) wanted(id changelog.ID) bool {
	f := &w.files
	orphan := id.Incarnation < uint32(f.settled.incarnation) && !f.settled.listed[id] && !f.inherited[id]
	return f.oldest.Has(id) && !orphan || slices.ContainsFunc(w.fulls, func(f full) bool { return f.needs.Files[id] })
}

// removeFiles removes so many files at most, the oldest first.
func (w *Writer) removeFiles(ctx context.Context, most int) error {
	f := &w.files
	if !f.used || w.opt.Needs == nil {
		return nil
	}
	if f.stale && len(f.garbage) < most {
		if err := w.listGarbage(ctx); err != nil {
			return fmt.Errorf("list the files of %s: %w", w.alias, err)
		}
	}
	for ; most > 0 && len(f.garbage) > 0; most-- {
		if err := w.log.Purge(ctx, FileAlias(w.alias, f.garbage[0]), End); err != nil {
			return fmt.Errorf("remove file %v of %s: %w", f.garbage[0], w.alias, err)
		}
		f.garbage = f.garbage[1:]
	}
	return nil
}

func (w *Writer) listGarbage(ctx context.Context) error {
	all, err := w.log.Files(ctx, w.alias)
	if err != nil {
		return err
	}
	if all = slices.DeleteFunc(all, w.wanted); len(all) > 0 {
		// In a log that has begun anew, lower incarnations may be later ones.
		last, err := w.log.Last(ctx, w.alias)
		if r, _ := parseRecord(w.seed, last.Data); err != nil || r.id.writer != w.opt.ID {
			return err
		}
	}
	slices.SortFunc(all, func(a, b changelog.ID) int {
		return cmp.Or(cmp.Compare(a.Incarnation, b.Incarnation), cmp.Compare(a.Writer, b.Writer), cmp.Compare(a.Number, b.Number))
	})
	w.files.garbage, w.files.stale = all, false
	return nil
}
