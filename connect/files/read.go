package files

import (
	"path"
	"path/filepath"
	"time"
	"unsafe"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/read"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
)

// A ReadSource reads the records of files, and ends. Read makes one, and its chained methods set it
// up. It is not to be changed once a topology is built.
type ReadSource[T any] struct {
	*connect.Source[T]
	set *read.Options
}

// Read returns a bounded source of the records of files:
//
//	orders := stream.From(t, "orders", files.Read(format.JSON[Order](), "orders/*.jsonl.gz"))
//
// Patterns, compression and encodings are those of Lines. A record is a line that is not empty,
// unless the format splits its files itself, as CSV does. A record that cannot be decoded fails the
// topology with its file and line, unless the source declares Drop or DeadLetters.
//
// Each file is a partition, which one task reads up to the length that it had when the task listed
// it. A task reads its files in the order of their names. A file that is still needed, and is gone,
// shorter or replaced, fails the topology with ErrChanged. With DeadLetters it becomes one instead, and
// so does the rest of a damaged file. docs/connect/files.md has the limits.
func Read[T any](f format.Format[T], patterns ...string) *ReadSource[T] {
	set, untyped := read.NewSource(recordsOf(source.FormatOf(f)), patterns)
	return &ReadSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

// Match is as Source.Match.
func (s *ReadSource[T]) Match(pattern string) *ReadSource[T] {
	s.set.Match = append(s.set.Match, pattern)
	return s
}

// Exclude is as Source.Exclude.
func (s *ReadSource[T]) Exclude(pattern string) *ReadSource[T] {
	s.set.Exclude = append(s.set.Exclude, path.Clean(filepath.ToSlash(pattern)))
	return s
}

// MaxRecord sets the longest record in bytes, without its line end: 64 MiB at most, and by default that of the
// run (askback.WithMaxRecord). A longer one counts as one that cannot be decoded, with ErrLongLine.
func (s *ReadSource[T]) MaxRecord(n int) *ReadSource[T] {
	s.set.Records.MaxRecord, s.set.Records.Given = n, true
	return s
}

// AtOnce sets how many files a task reads side by side; 1 by default. Their records are interleaved,
// those with the earliest event time first. A file that is not begun holds event time back, so all
// windows stay in memory until the task has begun its last file.
func (s *ReadSource[T]) AtOnce(n int) *ReadSource[T] { s.set.AtOnce = n; return s }

// Since leaves out the files that were last modified before a time.
func (s *ReadSource[T]) Since(t time.Time) *ReadSource[T] { s.set.Since = t; return s }

// SkipLost goes on, with a warning, without the unread records of a file that is gone or has changed.
func (s *ReadSource[T]) SkipLost() *ReadSource[T] { s.set.SkipLost = true; return s }

// FollowLinks is as Source.FollowLinks.
func (s *ReadSource[T]) FollowLinks() *ReadSource[T] { s.set.FollowLinks = true; return s }
