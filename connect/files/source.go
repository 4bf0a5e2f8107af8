package files

import (
	"context"
	"path"
	"path/filepath"

	"github.com/askback/askback/connect/files/internal/linesource"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// A Line is one line of a file, or one piece of it if the source cuts long lines.
type Line struct {
	Text   []byte // without its end; a view that is valid during the call that receives it
	File   string // path as the pattern found it; safe to keep
	Number int64  // of the line in its file, from 1; empty lines count, and pieces of one line have the same
	Offset int64  // of the first byte of Text in the file's text: decompressed, in UTF-8, its byte order mark counted
}

// A Source reads the lines of text files. Lines and Spout make one, its chained methods set it up, and it is not to be
// changed once a topology runs. The type parameter is what New returns: a stream.Reader[Line], or a spout.Spout.
type Source[R any] struct {
	input *linesource.Input
	task  func(*lineReader) R
}

// Lines returns a typed source of the lines of files, for a stream:
//
//	lines := stream.From(t, "lines", files.Lines("logs/**/*.txt.gz"))
//
// A pattern is a plain file; a directory, which means all regular files below it; or a glob in which ** stands for any
// number of directories ("**/*.go"). A path that exists is taken as it is, whatever characters are in it. Hidden files
// count; links to files are read, links to directories are followed only when a pattern names them; see FollowLinks.
//
// The files are listed when the first task opens. They are read in the order of their names, each up to the length that it
// had at that moment. With n tasks, task i reads every n-th file, beginning with the i-th. A file with several links is read
// once, under the first name that is no symbolic link. Staged files of sinks are left out, and a topology whose directory
// or glob finds its own output is refused; see Exclude.
//
// The content decides how a file is read, not the name: gzip, zstd, bzip2, xz, lz4 and a zip archive of one file are
// decompressed; a byte order mark is taken away, and UTF-16 and UTF-32 that begin with one become UTF-8. Other
// archives, such as tar or a zip of several files, fail the topology with ErrContent, as do damaged ones. All other
// bytes are read as they are; see Raw and DeadLetters.
//
// A line is the bytes up to a line feed; the last one needs none. A carriage return before it is taken away, and empty
// lines are skipped; see KeepCR and KeepEmpty. In a text that has no line feed at all, a carriage return ends a line.
//
// A restored task goes on where its snapshot ends, with the files and lengths of its list, whatever was added or appended
// since. A file that it needs and that is gone, shorter or replaced fails it with ErrChanged. docs/connect/files.md has
// the limits.
func Lines(patterns ...string) *Source[stream.Reader[Line]] {
	return newSource(patterns, func(r *lineReader) stream.Reader[Line] { return r })
}

// Spout returns the same source for a topology of rows: each line is a tuple of one field.
//
//	b.Spout("lines", files.Spout("logs/**/*.txt.gz")).Fields("line")
func Spout(patterns ...string) *Source[spout.Spout] {
	fill := func(row *tuple.Row, l Line) { row.Bytes(l.Text) }
	return newSource(patterns, func(r *lineReader) spout.Spout { return source.Spout(r, fill) })
}

func newSource[R any](patterns []string, task func(*lineReader) R) *Source[R] {
	return &Source[R]{input: linesource.NewInput(patterns), task: task}
}

// Match restricts what is read below a directory to the files whose path from that directory matches pattern
// ("**/*.go"). Given several times, one match is enough. It does not concern files and globs.
func (s *Source[R]) Match(pattern string) *Source[R] {
	s.input.Match = append(s.input.Match, pattern)
	return s
}

// Exclude leaves out the files, and all below the directories, that match pattern: by their whole path, or by its last
// elements ("*.tmp", "lost+found", "old/*.log"). It may be given several times. A run that has stopped at a file goes on
// behind it when it is resumed with that file excluded.
func (s *Source[R]) Exclude(pattern string) *Source[R] {
	s.input.Exclude = append(s.input.Exclude, path.Clean(filepath.ToSlash(pattern)))
	return s
}

// FollowLinks reads files also through symbolic links that lead out of a folder to which other users can write. Those
// users can then have the job read any file that its own user may read. By default such a link fails the topology.
// A path that a pattern spells is always followed.
func (s *Source[R]) FollowLinks() *Source[R] { s.input.FollowLinks = true; return s }

// Raw takes the bytes of files as they are: nothing is decompressed, recoded or refused, a byte order mark stays, and only a
// line feed ends a line.
func (s *Source[R]) Raw() *Source[R] { s.input.Raw = true; return s }

// Cut emits a line longer than max bytes in pieces. Each piece is cut where at allows it: at(b) returns the length
// of the longest prefix of b after which the line may be cut, and 0 if there is none; then the piece grows, at most
// to MaxPiece bytes, until it can be cut. A nil at cuts anywhere. The result of at must depend on b alone.
//
// A word counter cuts after a space:
//
//	files.Lines("logs").Cut(16<<10, func(b []byte) int { return bytes.LastIndexByte(b, ' ') + 1 })
func (s *Source[R]) Cut(max int, at func(b []byte) int) *Source[R] {
	s.input.Cut, s.input.CutMax, s.input.CutAt = true, max, at
	if at == nil {
		s.input.CutAt = func(b []byte) int { return len(b) }
	}
	return s
}

// MaxLine sets the longest line in bytes, without its end; by default that of the run (askback.WithMaxRecord).
// A longer one fails the task with ErrLongLine, unless Cut is given.
func (s *Source[R]) MaxLine(n int) *Source[R] {
	s.input.MaxLine, s.input.MaxLineGiven = n, true
	return s
}

// MaxPiece sets the longest piece in bytes that Cut may grow to; 512 KiB by default.
func (s *Source[R]) MaxPiece(n int) *Source[R] { s.input.MaxPiece = n; return s }

// KeepEmpty emits empty lines too.
func (s *Source[R]) KeepEmpty() *Source[R] { s.input.KeepEmpty = true; return s }

// KeepCR keeps the carriage return at the end of a line.
func (s *Source[R]) KeepCR() *Source[R] { s.input.KeepCR = true; return s }

// Total returns how many files there are and how many bytes they hold on disk. It lists them, if no task has. It may be
// called from any goroutine.
func (s *Source[R]) Total() (files int, bytes int64, err error) {
	return s.input.Total()
}

// New returns the reader of one task.
func (s *Source[R]) New() R { return s.task(&lineReader{linesource.NewReader(s.input)}) }

// lineReader is a task's reader of typed lines.
type lineReader struct{ *linesource.Reader }

// Next emits the next lines, about a frame's worth, so that the cost of a call vanishes.
func (r *lineReader) Next(ctx context.Context, out func(Line)) error {
	r.Begin(ctx)
	for r.Scan() {
		out(Line(r.Place()))
	}
	return r.Err()
}
