package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
)

// This file has the losses that a listing finds in files which are no partitions.

// lose fails the task for a loss, unless the source has SkipLost.
func (f *Folder) lose(ctx context.Context, cause error, remedy string) error {
	if f.SkipLost {
		reading.TaskOf(ctx).Warn("the source goes on without a file", cause)
		return nil
	}
	return bolt.Permanent(failure.WithRemedy(cause, remedy))
}

// loseUnlisted is lose for a file that is no partition. The position keeps what has happened, for checkStored.
func (f *Folder) loseUnlisted(ctx context.Context, what string) error {
	const remedy = "deliver the missing records as a new file, and resume with SkipLost; " +
		"if the writer was not done, raise Settle, or write under a temporary name"
	if err := f.lose(ctx, fmt.Errorf("%w: %s", fsys.ErrChanged, what), remedy); err != nil && f.strict {
		return &source.Lasting{Err: err, Lost: what}
	}
	return nil
}

// checkStored fails again for the loss that has ended an earlier run.
func (f *Folder) checkStored(ctx context.Context) error {
	if what := source.NotesOf(ctx).Lost; what != "" {
		return f.loseUnlisted(ctx, what)
	}
	return nil
}

// checkAwaited finds the complete files that have left the folder while they waited for their turn.
func (f *Folder) checkAwaited(ctx context.Context, v *folderView) error {
	for _, s := range f.awaited {
		now := v.byPath[s.Path]
		if now != nil && now.Bytes == s.Bytes && now.Modified == s.Modified {
			continue
		}
		if slices.ContainsFunc(v.byInode[s.Inode.Number], func(o *Sighting) bool { return o.Born == s.Born }) {
			continue
		}
		all, err := f.lookAtAll() // the view lacks a large backlog, and the folders that this round has not listed
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all.byInode[s.Inode.Number], func(o *Sighting) bool { return o.Born == s.Born }) {
			continue
		}
		if err := f.loseUnlisted(ctx, s.Path+" was removed or replaced before its turn"); err != nil {
			return err
		}
	}
	return nil
}

// holdFor is how long a file stays open after it was taken away. A deleted one keeps its space in that time.
const holdFor = 5 * time.Minute

// checkTaken finds the files that have grown after they were taken away, and closes those that were held long enough.
func (f *Folder) checkTaken(ctx context.Context) (lost error) {
	f.Taken = slices.DeleteFunc(f.Taken, func(s *Sighting) bool {
		info, err := s.File.Stat()
		grown := err == nil && info.Size() > s.Bytes
		if err == nil && !grown && time.Since(s.Since) < holdFor {
			return false
		}
		s.File.Close()
		if grown && lost == nil {
			lost = f.loseUnlisted(ctx, fmt.Sprintf("%s has grown after it was taken away, so what follows byte %d is "+
				"not read, and its last record may have been cut", s.Path, s.Bytes))
		}
		return true
	})
	return lost
}

// rewrittenError is that of a folded file that has changed in place.
func rewrittenError(path string) error {
	changed := fmt.Errorf("%w: %s has changed after it was read, and the task knows too many files to tell whether "+
		"it was touched, has grown or was overwritten", fsys.ErrChanged, path)
	const remedy = "move it out of the folder or Exclude it, and deliver what is new in it as a new file"
	return bolt.Permanent(failure.WithRemedy(changed, remedy))
}
