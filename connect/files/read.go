package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
)

// A ReadSource reads the records of files, and ends. Read makes one, and its chained methods set it
// up. It is not to be changed once a topology is built.
type ReadSource[T any] struct {
	*connect.Source[T]
	set *readOptions
}

type readOptions struct {
	selection
	records recordFormat
	atOnce  int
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
// shorter or replaced, fails the topology with ErrChanged. docs/connect/files.md has the limits.
func Read[T any](f format.Format[T], patterns ...string) *ReadSource[T] {
	set, untyped := newRead(source.FormatOf(f), patterns)
	return &ReadSource[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

func newRead(f source.Format, patterns []string) (*readOptions, *connect.Source[source.InPlace]) {
	s := &readOptions{selection{patterns: slices.Clone(patterns)}, newRecordFormat(f), 1}
	return s, connect.NewSource(s.open)
}

// Match is as Source.Match.
func (s *ReadSource[T]) Match(pattern string) *ReadSource[T] {
	s.set.match = append(s.set.match, pattern)
	return s
}

// Exclude is as Source.Exclude.
func (s *ReadSource[T]) Exclude(pattern string) *ReadSource[T] {
	s.set.exclude = append(s.set.exclude, path.Clean(filepath.ToSlash(pattern)))
	return s
}

// MaxRecord sets the longest record in bytes, without its line end: 64 MiB at most, and by default that of the
// run (askback.WithMaxRecord). A longer one counts as one that cannot be decoded, with ErrLongLine.
func (s *ReadSource[T]) MaxRecord(n int) *ReadSource[T] {
	s.set.records.MaxRecord, s.set.records.Given = n, true
	return s
}

// AtOnce sets how many files a task reads side by side; 1 by default. Their records are interleaved,
// those with the earliest event time first. A file that is not begun holds event time back, so all
// windows stay in memory until the task has begun its last file.
func (s *ReadSource[T]) AtOnce(n int) *ReadSource[T] { s.set.atOnce = n; return s }

func (s *readOptions) open(task bolt.Task) (connect.Input[source.InPlace, scan.End[listedFile]], error) {
	if s.atOnce < 1 {
		return nil, fmt.Errorf("AtOnce(%d): give 1 or more", s.atOnce)
	}
	if err := s.checkFor(task); err != nil {
		return nil, err
	}
	if _, err := s.records.checkAll(); err != nil {
		return nil, err
	}
	return &readInput{readOptions: s, topology: task.Topology}, nil
}

// checkFor refuses patterns that cannot work where a task runs.
func (s selection) checkFor(task bolt.Task) error {
	for _, p := range s.patterns {
		if task.Strategy.InCluster && !filepath.IsAbs(p) {
			return fmt.Errorf("pattern %q: a cluster's worker has a working directory of its own: give an absolute path", p)
		}
	}
	return s.check()
}

// A listedFile is the evidence in a position of Read: the fields of inputFile, and an extent.
type listedFile struct {
	Size   int64  `json:"size"`
	Mark   uint32 `json:"mark"`
	Sample int64  `json:"of"`
	extent
}

// A readInput is a task's part of a ReadSource. The name of a partition is the path of its file.
type readInput struct {
	*readOptions
	fence    fence // of Watch
	topology string
	leave    func()   // see reads.enter
	lengths  sync.Map // by path: the estimated length of a text that is not that of its file
}

// List looks at the file system only once. After that the positions are the list.
func (in *readInput) List(_ context.Context, known connect.Known[scan.End[listedFile]]) (connect.Listing[scan.End[listedFile]], error) {
	l := connect.Listing[scan.End[listedFile]]{Final: true, AtOnce: in.atOnce}
	if !known.First {
		for name, at := range known.Positions {
			end := at.File.Size
			if length, ok := in.lengths.Load(name); ok {
				end = length.(int64)
			}
			l.Partitions = append(l.Partitions, connect.Partition[scan.End[listedFile]]{Name: name, End: end})
		}
		return l, nil
	}
	list, err := in.list(false)
	if err == nil && in.leave == nil && in.topology != "" {
		in.leave, err = reads{in.topology, list, &in.selection}.enter()
	}
	if err != nil {
		return l, final(err)
	}
	for i, f := range list.files {
		start := scan.End[listedFile]{File: &listedFile{Size: f.size, Mark: f.mark, Sample: list.sample}}
		if f.size > list.sample { // see noteTime
			start.File.Modified = list.times[i]
		}
		l.Partitions = append(l.Partitions, connect.Partition[scan.End[listedFile]]{Name: f.path, End: f.size, Start: start, Group: numberLast(f.path)})
	}
	return l, nil
}

// numberLast moves the last number of a file's name to its end, so that numbered files are dealt out
// evenly. The group follows from the path alone: two tasks may have listed different files.
func numberLast(path string) string {
	dir, name := filepath.Split(path)
	const digits = "0123456789"
	to := strings.LastIndexAny(strings.TrimSuffix(name, ".bz2"), digits) + 1
	stem := strings.TrimRight(name[:to], digits)
	return dir + stem + name[to:] + name[len(stem):to]
}

func (in *readInput) Close() error {
	if in.leave != nil {
		in.leave()
	}
	return nil
}

var fileSpaces = sync.Pool{New: func() any { return new([scan.ReadBytes + markBuffer]byte) }}

func (in *readInput) Open(ctx context.Context, name string, at scan.End[listedFile]) (connect.Reader[source.InPlace, scan.End[listedFile]], error) {
	f := inputFile{name, at.File.Size, at.File.Mark}
	if in.excludes(name) {
		return nil, io.EOF
	}
	if f.size == 0 {
		return nil, cmp.Or(final(f.checkEmpty()), io.EOF)
	}
	s, err := newScanner[listedFile](in.records, name)
	if err != nil {
		return nil, final(err)
	}
	s.Bound(ctx)
	r := &fileReader{Scanner: s, of: in, seen: at.File, space: fileSpaces.Get().(*[scan.ReadBytes + markBuffer]byte)}
	if r.file, err = f.open(ctx, in.fence, at.File.Sample, r.space[:]); err != nil {
		return nil, final(err)
	}
	if err := r.seek(at); err != nil {
		err = r.blame(err)
		r.Close()
		return nil, err
	}
	return r, nil
}

// A fileReader reads one listed file.
type fileReader struct {
	*scan.Scanner[listedFile]
	of    *readInput
	file  *openedFile
	space *[scan.ReadBytes + markBuffer]byte
	disk  *cursor
	form  form
	seen  *listedFile
}

// seek reads the header, and goes to a position.
func (r *fileReader) seek(at scan.End[listedFile]) (err error) {
	if err := r.file.resume(at.File.extent); err != nil {
		return err
	}
	form := formLF
	if r.Binary {
		form = formBinary
	}
	if err := r.textFrom(form, 0); err != nil {
		return err
	}
	if !r.Binary {
		if form, err = r.file.formOf(&r.Buffer); err == nil && form == formCR {
			err = r.textFrom(form, 0)
		}
		if err != nil {
			return err
		}
	}
	if _, err := r.Header(); err != nil || at.Offset <= r.Offset() {
		return err
	}
	r.Line = at.Line
	return r.textFrom(form, at.Offset)
}

func (r *fileReader) textFrom(f form, offset int64) error {
	if u, ok := r.Splitter.(format.Unpacker); ok {
		text, disk, err := r.file.unpackWhole(u, offset)
		if err == nil {
			r.disk, r.form = disk, f
			r.Attach(text, offset)
		}
		return err
	}
	unpacker, _ := r.Splitter.(plaintext.Unpacker)
	text, disk, err := r.file.unpacked(unpacker, f, offset)
	if err != nil {
		if r.file.failed == nil { // its words are those of Lines; this brings the cause itself
			if _, cause := plaintext.Decode(&cursor{of: r.file}); cause != nil {
				r.Failed, err = cause, cause
			}
		}
		return err
	}
	if r.disk, r.form = disk, f; f == formCR {
		text = scan.ReturnsAsFeeds{Reader: text}
	}
	r.Attach(text, offset)
	return nil
}

func (r *fileReader) Read(ctx context.Context, into *connect.Batch[source.InPlace, scan.End[listedFile]]) error {
	r.file.ctx = ctx
	if r.Src == nil {
		if err := r.textFrom(r.form, r.Offset()); err != nil {
			return r.blame(err)
		}
	}
	_, err := r.Scan(ctx, into, r.evidence)
	return r.blame(err)
}

func (r *fileReader) evidence() *listedFile {
	if read, whole := r.file.read, r.file.whole != nil; read.Read != r.seen.Read || whole {
		seen := *r.seen
		seen.extent = read
		r.seen = &seen
		if text := r.Base + int64(r.To); (whole || !plaintext.Verbatim(r.file.head) || plaintext.Packed(r.file.head)) && r.disk.at > 0 {
			r.of.lengths.Store(r.Path, int64(float64(text)/float64(r.disk.at)*float64(r.file.size)))
		}
	}
	return r.seen
}

// blame returns the cause of an error in the text: the file system, or else the content.
func (r *fileReader) blame(err error) error {
	switch {
	case err == nil || err == io.EOF:
		return err
	case err != r.Failed:
	case r.file.failed != nil:
		err = r.file.failed
	default:
		err = damagedAt(r.Where(r.Line+1), err, "or leave it out with Exclude")
	}
	return final(err)
}

func damagedAt(where string, err error, otherwise string) error {
	remedy := "start afresh with a sound copy"
	if archive := new(plaintext.ArchiveError); errors.As(err, &archive) {
		remedy = "start afresh with it unpacked"
	}
	return fmt.Errorf("%w: %s: %v: %s, %s", ErrContent, where, err, remedy, otherwise)
}

func (r *fileReader) Close() error {
	r.Release()
	fileSpaces.Put(r.space)
	return r.file.Close()
}
