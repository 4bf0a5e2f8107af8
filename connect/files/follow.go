package files

import (
	"path"
	"path/filepath"
	"time"
	"unsafe"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/stream"
)

// A FollowSource reads the records of files as they are written, and never ends. Follow makes one,
// and its chained methods set it up. It is not to be changed once a topology is built.
type FollowSource[T any] struct {
	*connect.Source[T]
	set *follow.Options
}

// Follow returns an endless source of the records of files that grow, appear and are rotated:
//
//	events := stream.From(t, "events", files.Follow(format.JSON[Event](), "/var/log/app/*.log"))
//
// Patterns and records are those of Read, but a pattern need not match yet, and the text must be
// UTF-8 with line feeds. A record is emitted when its end has been written.
//
// The source recognises a file by its inode and its content, after a rename, a copy or compression.
// It finds the rotated files of a log beside it, also if no pattern matches them, and reads them in the
// order in which they were written. If records are gone that it has not read, it fails the topology with
// ErrChanged. docs/connect/files.md has the guarantee, and what it assumes of writers and rotators.
func Follow[T any](f format.Format[T], patterns ...string) *FollowSource[T] {
	set, untyped := follow.NewSource(recordsOf(source.FormatOf(f)), patterns)
	return &FollowSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

// Endless reports that the source never ends; see stream.Source.
func (*FollowSource[T]) Endless() bool { return true }

// Volatile reports that a file may be deleted at any moment, so the source logs ahead; see stream.Source.
func (*FollowSource[T]) Volatile() bool { return true }

// Match is as Source.Match.
func (s *FollowSource[T]) Match(pattern string) *FollowSource[T] {
	s.set.Match = append(s.set.Match, pattern)
	return s
}

// Exclude is as Source.Exclude. A file that was begun under another name is still read to its end.
func (s *FollowSource[T]) Exclude(pattern string) *FollowSource[T] {
	s.set.Exclude = append(s.set.Exclude, path.Clean(filepath.ToSlash(pattern)))
	return s
}

// MaxRecord is as ReadSource.MaxRecord.
func (s *FollowSource[T]) MaxRecord(n int) *FollowSource[T] {
	s.set.Records.MaxRecord, s.set.Records.Given = n, true
	return s
}

// FollowLinks is as Source.FollowLinks.
func (s *FollowSource[T]) FollowLinks() *FollowSource[T] { s.set.FollowLinks = true; return s }

// FromEnd passes over the records that are complete when the topology first starts. A resumed
// topology goes on from its positions, and files that appear later are read from their beginning.
func (s *FollowSource[T]) FromEnd() *FollowSource[T] { s.set.FromEnd = true; return s }

// OldestFirst takes all files for one log, as when a writer begins a new file each day. A task reads
// them one after another, by their time of modification. All but the newest count as rotated.
func (s *FollowSource[T]) OldestFirst() *FollowSource[T] { s.set.OldestFirst = true; return s }

// Grace sets how long a file that was renamed or deleted must not grow before the source goes on to
// its successor; 2 s by default. What is appended to a renamed file later is read out of order.
func (s *FollowSource[T]) Grace(d time.Duration) *FollowSource[T] { s.set.Grace = d; return s }

// SkipLost goes on without the unread records of a file that is gone, and warns instead of failing
// with ErrChanged. Under LogAhead(false) it does not cover records that a restored task must emit again.
func (s *FollowSource[T]) SkipLost() *FollowSource[T] { s.set.SkipLost = true; return s }

// RereadChanged reads a file again from its beginning if it begins as before and has no longer all that
// it had, instead of failing with ErrChanged. It is for a writer that replaces the text of its file.
func (s *FollowSource[T]) RereadChanged() *FollowSource[T] { s.set.RereadChanged = true; return s }

// SkipChanged goes on in such a file behind its former length, or at its end if it is shorter. It is
// for a log that has lost its end in a power cut. Records that have taken the place of that are skipped.
// It also continues at its offset in a file whose text has changed before that.
func (s *FollowSource[T]) SkipChanged() *FollowSource[T] { s.set.SkipChanged = true; return s }

// FlushAfter sets how long a log must be quiet before JoinLog emits its last entry; 2 s by default.
// A partial line waits ten times as long. Only time counts in which the task has read all that its
// files have, so a backlog, backpressure or a restart splits no entry. A line that comes later begins a new one.
func (s *FollowSource[T]) FlushAfter(d time.Duration) *FollowSource[T] {
	s.set.FlushAfter = d
	return s
}

// New implements stream.Source.
func (s *FollowSource[T]) New() stream.Reader[T] {
	return pulsed(s.Source.New(), s.set.FlushAfter).(stream.Reader[T])
}
