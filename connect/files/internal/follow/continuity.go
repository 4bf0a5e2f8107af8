package follow

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source/reading"
)

// A log is read without a gap if each generation is read to its end, and each new one follows the one
// before. The first is proven by a file that holds the generation after its rotation, or by the open
// original. The second is proven if that file is still there, since rotators delete the oldest first.
//
// Where a proof is missing, the source warns. It fails where records that it has seen are gone, a
// stop has outlasted a log's retention, or a file would be read twice. This file has all these cases.
const (
	SayUnproven  = "cannot tell whether the file that was %s had more after line %d: it was deleted, moved away or truncated, and no copy is near. Keep rotated files for longer than the job stops"
	SaySkipped   = "skips at least %d bytes after line %d of the file that was %s, which is gone (SkipLost)"
	SayGap       = "lines of %s may be missing before %s: the file that was read before it is gone, and with it the proof that none came between. Keep rotated files near the log, and for longer than the job stops"
	SayHole      = "lines of %s are missing if there was a file %s: its number is left out among the rotated files"
	sayUnclear   = "lines of %s are missing if %s is one of its rotated files: it was written between two of them, and has another kind of name. Add a pattern for it, or move it away"
	SayTruncated = "%s was copied and truncated: lines that were written between the two are in no file. Rotate it by renaming"
	SayMovedAway = "the file that was %s has been moved out of sight, so lines after line %d are not read: add a pattern for its new place"
	sayOrphaned  = "the file that was %s is deleted, and its writer still appends to it, so these lines are lost: " +
		"have the rotator tell the writer to reopen its log"
	sayFleeting = "%s was written and deleted before it could be read: keep it for longer, or leave it out with Exclude"
	SayTaken    = "takes %s for the file that was %s, since it begins with the same text, and goes on after line %d"
	SayDoubt    = "takes %s for the file that was %s, of which it had seen only what other files may begin with too: if that file was deleted, its lines are missing, and others may come out of order"
	sayDiffers  = "%s differs from the text of the file that was %s, though it has the same beginning and end. " +
		"It is taken for a copy and read behind line %d: if it has new records before that, read it with files.Read"
	sayEdited = "%s was overwritten before line %d, and the source has read the old text: " +
		"to get the new one, read the file with files.Read"
	SayAlike    = "%s begins with the same text as the file that was %s, and is read from its beginning as a new file: if it is a copy, its records are repeated"
	sayChanged  = "%s has no longer all that it had, and is read from byte %d (%s)"
	SayOrder    = "the numbers and the times of the rotated files of %s do not agree on their order: %s is read before %s"
	SayLate     = "%s has records that are older than those of a file that is already begun, so they come out of order: if its writer goes on after a rotation, raise Grace"
	SayNumbered = "%s is read as a log of its own: if it is a rotated file of %s, the lines of that log may come out of order. Then let the patterns match only the live file"
	sayCut      = "the file that was %s ends within a line, which counts as it is: its rest may begin the next file"
	sayHeld     = "%s is held back from line %d on, where a record or the header has no end: a line feed, a closing quote or the expected columns are missing. If the file is complete, read it with files.Watch"
	SaySole     = "on a cluster only one of its %d tasks reads, so that each log keeps its order: give the source one task, and spread the steps behind it with KeyBy or Rebalance"
	SayApart    = "its tasks have divided the files, and each lists them by itself, so a rotated file and its " +
		"successor may be read in any order, and only the usual names of rotated files are found, " +
		"in gzip, zstd or bzip2: to keep the order, give the source one task with askback rebalance"
)

// report warns, once for each kind of warning and key.
func (t *tracker) report(ctx context.Context, key, format string, args ...any) {
	t.mu.Lock()
	key = format[:min(len(format), 40)] + key
	said := t.said[key]
	if !said && len(t.said) >= maxSaid {
		clear(t.said)
	}
	t.said[key] = true
	t.mu.Unlock()
	if said {
		return
	}
	reading.TaskOf(ctx).Warn("followed files", fmt.Errorf(format, args...))
}

const maxSaid = 50_000

func (r *follower) report(ctx context.Context, format string, args ...any) {
	r.of.report(ctx, r.g.key, format, args...)
}

// lost returns the result of a generation that is in no file, and had so many bytes unread.
func (r *follower) lost(ctx context.Context, file *Evidence, h home, unread int64) error {
	t, line := r.of, r.position().Line
	if err := t.unmounted(file); err != nil {
		return err
	}
	switch {
	case h.Changed != "" && !t.RereadChanged && !t.SkipChanged:
		gone := fmt.Errorf("%w: %s begins as before and has no longer all of its %d bytes, "+
			"of which %d lines were read: it has lost its end, as in a power cut, or was edited",
			fsys.ErrChanged, h.Changed, file.Size, line)
		remedy := "go on behind that length with SkipChanged, or read the whole file again with RereadChanged"
		return bolt.Permanent(failure.WithRemedy(gone, remedy+fsys.IfReplayed))
	case h.Changed != "": // its successor tells
	case unread > 0 && !t.SkipLost:
		gone := fmt.Errorf("%w: the file that was %s has been deleted, moved away or truncated "+
			"with at least %d bytes still to be read, behind line %d", fsys.ErrChanged, r.Path, unread, line)
		remedy := "put it or its archive back as " + string(file.Base) + ".old, " +
			"or go on without these bytes with SkipLost"
		return bolt.Permanent(failure.WithRemedy(gone, remedy+fsys.IfReplayed))
	case unread > 0:
		r.report(ctx, SaySkipped, unread, line, r.Path)
	default:
		r.report(ctx, SayUnproven, r.Path, line)
	}
	r.g.note(func(file *Evidence) { file.Lost, file.Unproven = time.Now().UnixNano(), true })
	return io.EOF
}

// endHomeless follows the end of an open file that no survey finds.
func (r *follower) endHomeless(ctx context.Context) {
	if info, err := r.file.Stat(); err == nil && !r.home.packed && fsys.HasName(info) {
		r.report(ctx, SayMovedAway, r.Path, r.Line)
	}
	r.g.note(func(file *Evidence) { file.Lost = time.Now().UnixNano() })
}

// reportMove precedes the reading of a home. It tells what is not proven if that is not the original.
func (r *follower) reportMove(ctx context.Context, file *Evidence, h home) {
	little := file.Size < min(h.text.Size, Telling) && file.Most == 0 // it may be no more than a banner
	banners := file.Nth > 1 && file.Series == ""                      // it begins as the first file of its log did
	switch {
	case file.isIn(h.LogFile):
	case h.doubtful, little && (banners || !h.packed && !h.truncated):
		r.report(ctx, SayDoubt, h.path, r.Path)
	case h.truncated:
		r.of.report(ctx, string(file.Log), SayTruncated, file.Log)
	case h.text.Size > file.Size && (file.Lost != 0 || !h.packed && h.real != string(file.Base)), h.log != string(file.Log) && h.base != string(file.Base):
		r.report(ctx, SayTaken, h.path, r.Path, r.position().Line)
	}
}

// lookalikes returns some generations of each group, first those that are in no file.
func lookalikes(claims []*claim) map[string][]*claim {
	const some = 16
	all := map[string][]*claim{}
	for _, homeless := range []bool{true, false} {
		for _, c := range claims {
			if group := c.file.Group; (c.home == nil) == homeless && len(all[group]) < some {
				all[group] = append(all[group], c)
			}
		}
	}
	return all
}

// vouch checks that a new file follows the newest generation of its log, and repeats no other. It
// returns how much of it is to be skipped.
func (t *tracker) vouch(ctx context.Context, f *LogFile, before *claim, q sequence, alike []*claim) (skip int64, err error) {
	key := fmt.Sprint(f.Inode, f.Born, f.group)
	if before != nil {
		key += before.name // the generations of a truncated file may agree in all the rest
	}
	if i := slices.IndexFunc(alike, func(c *claim) bool { return c.changed == f }); i >= 0 && t.SkipChanged {
		skip = min(alike[i].file.Size, f.Size)
		t.report(ctx, key, sayChanged, f.path, skip, "SkipChanged")
	} else if i >= 0 && t.RereadChanged {
		t.report(ctx, key, sayChanged, f.path, 0, "RereadChanged")
	} else if i := slices.IndexFunc(alike, func(c *claim) bool { return f.shares(c.file, tellingRung) || f.hasMostOf(ctx, c.file) }); i >= 0 {
		t.report(ctx, key, SayAlike, f.path, alike[i].of.found())
	}
	if f != q.files[0] {
		return skip, nil
	}
	if q.doubt[0] != nil {
		t.report(ctx, key, SayOrder, f.log, q.doubt[0].path, q.doubt[1].path)
	}
	if before == nil || t.apart {
		return skip, nil
	}
	switch unproven := before.file.Unproven || !before.ended && !before.held; {
	case before.unclear != "":
		t.report(ctx, key, sayUnclear, f.log, before.unclear)
	case q.missing != "":
		t.report(ctx, key, SayHole, f.log, q.missing)
	case before.live() && f.role != roleLive:
		t.report(ctx, key, SayLate, f.path)
	case before.home != nil || before.changed != nil:
	case f.real == f.base && unproven && !before.ended: // its reader tells
	case f.real != f.base && unproven && !t.SkipLost:
		gone := fmt.Errorf("%w: %s was rotated while it was not followed, "+
			"and the file that was being read is gone with all before %s", fsys.ErrChanged, f.log, f.path)
		remedy := "put these files or their archives back under rotated names, " +
			"such as " + f.base + ".old for the first, or go on without them with SkipLost"
		return 0, bolt.Permanent(failure.WithRemedy(gone, remedy+fsys.IfReplayed))
	default:
		t.report(ctx, key, SayGap, f.log, f.path)
	}
	return skip, nil
}

// reportUnread tells of files that no generation stands for: those that were deleted at once, and those
// that have long lacked the end of their first record. It returns when it may have more to tell, or calm.
func (t *tracker) reportUnread(ctx context.Context, v *verdict, mine func(string) bool, calm time.Duration) time.Duration {
	for _, real := range t.fleeting() {
		name := filepath.Base(real)
		if _, known := t.last.logs[real]; known || t.apart || OriginOf(name).first != name || fsys.IsStaged(name) {
			continue
		}
		if path := t.last.selected(real); path != "" {
			t.report(ctx, path, sayFleeting, path)
		}
	}
	for _, f := range t.last.files {
		if f.content == nil || !f.partial || f.packed || f.taken || f.Bytes == 0 || f.role == roleStray || !mine(f.group) {
			continue
		}
		if left := t.HeldAfter - max(time.Since(time.Unix(0, f.Modified)), time.Since(f.since)); left > 0 {
			calm = min(calm, left)
		} else if !f.told {
			f.told = true
			head := f.head(ctx)
			if from, complete := t.behindHeader(head, t.binary); !complete || len(bytes.TrimSpace(head[from:])) > 0 {
				t.report(ctx, fmt.Sprint(f.Inode, f.Born), sayHeld, f.path, 1)
			}
		}
	}
	return calm
}
