package files

import (
	"time"
	"unsafe"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/watch"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/stream"
)

// A WatchSource reads the files that are put into a folder, and never ends. Watch makes one, and its
// chained methods set it up. It is not to be changed once a topology is built.
type WatchSource[T any] struct {
	*connect.Source[T]
	set *watch.Options
}

// Watch returns an endless source of the records of finished files in a drop folder, which is a
// directory or a glob:
//
//	orders := stream.From(t, "orders", files.Watch(format.CSV[Order](), "/srv/inbox").Delete())
//
// It reads each file once, as Read does, when the file has not changed for the time of Settle. It leaves
// out empty files, and files and directories whose names begin with . or ~$, are _temporary, or end in ~, .tmp,
// .temp, .part, .partial, .filepart or .crdownload. A file that is renamed within
// the folder is not read again, and another file under a known name is read. A file that grows after it
// was begun, or is gone before its end, fails the topology with ErrChanged. A link that leads out of the folder is
// left alone, with a warning; see FollowLinks. docs/connect/files.md has the limits.
func Watch[T any](f format.Format[T], folder string) *WatchSource[T] {
	set, untyped := watch.NewSource(recordsOf(source.FormatOf(f)), folder)
	return &WatchSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

// Endless reports that the source never ends; see stream.Source.
func (*WatchSource[T]) Endless() bool { return true }

// Volatile reports that a file may be removed at any moment, so the source logs ahead; see stream.Source.
func (*WatchSource[T]) Volatile() bool { return true }

// New implements stream.Source.
func (s *WatchSource[T]) New() stream.Reader[T] {
	return pulsed(s.Source.New(), 0).(stream.Reader[T])
}

// read returns a ReadSource with the same settings.
func (s *WatchSource[T]) read() *ReadSource[T] { return &ReadSource[T]{set: s.set.Options} }

// Match is as Source.Match.
func (s *WatchSource[T]) Match(pattern string) *WatchSource[T] { s.read().Match(pattern); return s }

// Exclude is as Source.Exclude.
func (s *WatchSource[T]) Exclude(pattern string) *WatchSource[T] { s.read().Exclude(pattern); return s }

// MaxRecord is as ReadSource.MaxRecord.
func (s *WatchSource[T]) MaxRecord(n int) *WatchSource[T] { s.read().MaxRecord(n); return s }

// AtOnce is as ReadSource.AtOnce.
func (s *WatchSource[T]) AtOnce(n int) *WatchSource[T] { s.read().AtOnce(n); return s }

// Enrich is as ReadSource.Enrich. The file has the name under which it was found.
func (s *WatchSource[T]) Enrich(f func(v *T, at Origin)) *WatchSource[T] {
	s.read().Enrich(f)
	return s
}

// Since is as ReadSource.Since.
func (s *WatchSource[T]) Since(t time.Time) *WatchSource[T] { s.read().Since(t); return s }

// Settle sets how long the length and the time of a file must stay the same before it is read; 5 s by
// default. Give 0 if files get their name only when they are complete.
func (s *WatchSource[T]) Settle(d time.Duration) *WatchSource[T] { s.set.Settle = d; return s }

// Delete removes each file that has been read, once no restart needs it.
func (s *WatchSource[T]) Delete() *WatchSource[T] { s.set.Remove = true; return s }

// MoveTo is Delete that moves the file to a directory on the same file system, under its path from the
// folder. A name that is taken there gets a number. The directory may be within the folder.
func (s *WatchSource[T]) MoveTo(dir string) *WatchSource[T] { s.set.MoveTo = &dir; return s }

// SkipLost goes on, with a warning, without the unread records of a file that is gone or replaced.
func (s *WatchSource[T]) SkipLost() *WatchSource[T] { s.set.SkipLost = true; return s }

// FollowLinks reads files also through symbolic links that lead out of the folder. Whoever can write to the folder
// can then have the job read any file that its user may read, and with Delete or MoveTo take such files away.
func (s *WatchSource[T]) FollowLinks() *WatchSource[T] { s.set.FollowLinks = true; return s }
