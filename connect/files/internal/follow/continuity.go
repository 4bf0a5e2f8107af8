package follow

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
)

// A log is read without a gap if each generation is read to its end, and each new one follows the one
// before. The first is proven by a file that holds the generation after its rotation, or by the open
// original. The second is proven if that file is still there, since rotators delete the oldest first.
//
// The source fails where records are known to be gone or changed, where a stop has outlasted a log's retention, and
// where a file would be read twice. This file has these cases. What it cannot know, it assumes; see the manual.

// The warnings. They count a loss that the user has accepted, or tell why the source waits or a task is idle.
const (
	SaySkipped = "goes on by SkipLost: %v"
	sayChanged = "%s has no longer all that it had, and is read from byte %d (%s)"
	sayEdited  = "goes on by SkipChanged: %v"
	sayHeld    = "%s is held back from line %d on, where a record or the header has no end: a line feed, a closing " +
		"quote or the expected columns are missing. If the file is complete, read it with files.Watch"
	SaySole = "on a cluster only one of its %d tasks reads, so that each log keeps its order: give the source one " +
		"task, and spread the steps behind it with KeyBy or Rebalance"
)

func (t *tracker) strict() bool { return rules.Rules(t.task.Rules).RefusesRisks() }

// lose fails the task for records that are gone, unless the source has SkipLost.
func (t *tracker) lose(ctx context.Context, key string, gone error, remedy string) error {
	if t.SkipLost {
		t.report(ctx, key, SaySkipped, gone)
		return nil
	}
	return bolt.Permanent(failure.WithRemedy(fmt.Errorf("%w: %w", fsys.ErrChanged, gone), remedy))
}

// edited fails the task for a text that differs from the one that was read, unless the source has SkipChanged.
func (r *follower) edited(ctx context.Context, path string) error {
	changed := fmt.Errorf("%s differs before line %d from the text that was read of %s",
		path, r.position().Line+1, r.Path)
	if r.of.SkipChanged {
		r.report(ctx, sayEdited, changed)
	}
	if r.of.SkipChanged || !r.of.strict() {
		return nil
	}
	const remedy = "undo the change, or go on without the changed records with SkipChanged; files.Read can read them"
	err := failure.WithRemedy(fmt.Errorf("%w: %w", fsys.ErrChanged, changed), remedy)
	r.g.note(func(file *Evidence) { file.Edited = true })
	return &source.Lasting{Err: bolt.Permanent(err)}
}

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
	if file.Edited {
		if err := r.edited(ctx, r.Path); err != nil {
			return err
		}
	}
	switch {
	case h.Changed != "" && !t.RereadChanged && !t.SkipChanged:
		gone := fmt.Errorf("%w: %s begins as before and has no longer all of its %d bytes, "+
			"of which %d lines were read: it has lost its end, as in a power cut, or was edited",
			fsys.ErrChanged, h.Changed, file.Size, line)
		remedy := "go on behind that length with SkipChanged, or read the whole file again with RereadChanged"
		return bolt.Permanent(failure.WithRemedy(gone, remedy+fsys.IfReplayed))
	case h.Changed != "": // its successor tells
	case unread > 0:
		gone := fmt.Errorf("the file that was %s has been deleted, moved away or truncated "+
			"with at least %d bytes still to be read, behind line %d", r.Path, unread, line)
		remedy := "put it or its archive back as " + string(file.Base) + ".old, " +
			"or go on without these bytes with SkipLost"
		if err := t.lose(ctx, r.g.key, gone, remedy+fsys.IfReplayed); err != nil {
			return err
		}
	}
	r.g.note(func(file *Evidence) { file.Lost, file.Unproven = time.Now().UnixNano(), true })
	return io.EOF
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

// vouch checks that a new file follows the newest generation of its log. It returns
// how much of it is to be skipped.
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
	}
	if f != q.files[0] || before == nil || t.apart {
		return skip, nil
	}
	unproven := before.file.Unproven || !before.ended && !before.held
	switch {
	case q.missing != "" && t.strict():
		gone := fmt.Errorf("%s is missing among the rotated files of %s", q.missing, f.log)
		err = t.lose(ctx, key, gone, "put it or its archive back, or go on without it with SkipLost")
	case q.missing != "":
	case before.home == nil && before.changed == nil && f.real != f.base && unproven:
		gone := fmt.Errorf("%s was rotated while it was not followed, "+
			"and the file that was being read is gone with all before %s", f.log, f.path)
		remedy := "put these files or their archives back under rotated names, " +
			"such as " + f.base + ".old for the first, or go on without them with SkipLost"
		err = t.lose(ctx, key, gone, remedy+fsys.IfReplayed)
	}
	return skip, err
}

// reportUnread tells of the files that have long lacked the end of their first record. It returns when it may have
// more to tell, or calm.
func (t *tracker) reportUnread(ctx context.Context, mine func(string) bool, calm time.Duration) time.Duration {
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
