package s3

import (
	"cmp"
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/listing"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// A Source reads the records of objects. Read and Watch make one, and its chained methods set it up. It is
// not to be changed once a topology is built.
type Source[T any] struct {
	*connect.Source[T]
	set *sourceOptions
}

type sourceOptions struct {
	config           Config
	address          string
	records          scan.Settings
	match, exclude   []string
	since            time.Time
	skipLost, remove bool
	rereadChanged    bool
	moveTo           *string
	atOnce           int
	watch            bool
	every            time.Duration
	most             int           // objects of a task
	forgetAfter      time.Duration // an object that is read and gone
}

// Read returns a bounded source of the records of all objects in a folder, s3://bucket/key, and below; or else of the object with that key.
// The key may be a glob with a star, such as logs/*/2026. Names that begin with a dot or an underscore are left out,
// as query engines do, unless a pattern spells that character.
//
// Records, compression and encodings are those of files.Read. Each object is a partition, and a task reads its
// objects in the order of their keys. One that is damaged, or is gone before its end, fails the topology, unless
// the source has DeadLetters. docs/connect/files.md has the rules and the limits.
func Read[T any](c Config, f format.Format[T], prefix string) *Source[T] {
	set, untyped := newSource(c, source.FormatOf(f), prefix)
	return &Source[T]{(*connect.Source[T])(unsafe.Pointer(untyped)), set}
}

// Watch is Read for a folder to which objects are added, under any keys. It never ends. Of the objects that one
// listing finds it reads the oldest first. An object that gets other content after it was read is read again, whole.
// Of one that is replaced before the source has begun it, only the new content is read. See RereadChanged.
func Watch[T any](c Config, f format.Format[T], prefix string) *Source[T] {
	s := Read(c, f, prefix)
	s.set.watch = true
	return s
}

func newSource(c Config, f source.Format, address string) (*sourceOptions, *connect.Source[source.InPlace]) {
	s := &sourceOptions{config: c, address: address,
		records: scan.Settings{Format: f, MaxRecord: scan.DefaultMaxRecord, Folders: true},
		atOnce:  1, every: 10 * time.Second, most: source.MaxPartitions, forgetAfter: time.Minute}
	return s, connect.NewSource(s.open)
}

// Match reads only the objects that fit one of the patterns given so. A pattern, such as "*.csv" or "dt=2026-*", is
// compared with the end of the key below the prefix, and with that of each of its folders. ** stands for any folders.
func (s *Source[T]) Match(pattern string) *Source[T] {
	s.set.match = append(s.set.match, pattern)
	return s
}

// Exclude leaves out the objects that fit a pattern as for Match, also one that is begun.
func (s *Source[T]) Exclude(pattern string) *Source[T] {
	s.set.exclude = append(s.set.exclude, pattern)
	return s
}

// AtOnce sets how many objects a task reads side by side; 1 by default. One that is not begun holds event time back.
func (s *Source[T]) AtOnce(n int) *Source[T] { s.set.atOnce = n; return s }

// Every sets the time between two listings of Watch; 10 s by default.
func (s *Source[T]) Every(d time.Duration) *Source[T] { s.set.every = d; return s }

// Since leaves out the objects that were last modified before a time.
func (s *Source[T]) Since(t time.Time) *Source[T] { s.set.since = t; return s }

// An Origin tells where a record is.
type Origin struct {
	// Object is the address of its object, s3://bucket/key.
	Object string
	// Line is the one on which the record begins, from 1. In a binary format it is the number of the record.
	Line int64
}

// Column returns the value that a folder of the object holds, such as "DE" for country=DE; "" if there is none.
func (at Origin) Column(name string) string { return row.FolderColumn(at.Object, name) }

// Enrich calls f for each decoded value with the place of its record. Several goroutines call f at once. It must give
// the same result whenever it is called, for a restored task calls it again.
func (s *Source[T]) Enrich(f func(v *T, at Origin)) *Source[T] {
	// A *T is passed as an address is, and the origins are alike.
	s.set.records.Enrich = *(*func(unsafe.Pointer, scan.Origin))(unsafe.Pointer(&f))
	return s
}

// SkipLost goes on, with a warning, without the unread records of an object that is gone or replaced.
func (s *Source[T]) SkipLost() *Source[T] { s.set.skipLost = true; return s }

// RereadChanged has Watch read an object again, whole, also if it has the size that it had and its new ETag does not
// prove a new content, as under SSE-KMS or after a multipart upload. By default the topology fails then.
func (s *Source[T]) RereadChanged() *Source[T] { s.set.rereadChanged = true; return s }

// Delete has Watch remove each object that it has read to its end, once no restart needs it.
func (s *Source[T]) Delete() *Source[T] { s.set.remove = true; return s }

// MoveTo is Delete that first copies the object to a folder of the same store, s3://bucket/key, under its key from the
// source's folder. A key that is taken there gets a number. The folder may be within that of the source.
// An object above 5 GiB cannot be moved.
func (s *Source[T]) MoveTo(folder string) *Source[T] { s.set.moveTo = &folder; return s }

func (s *sourceOptions) tidies() bool { return s.remove || s.moveTo != nil }

func (s *sourceOptions) check() error {
	switch {
	case s.atOnce < 1 || s.every <= 0:
		return fmt.Errorf("AtOnce(%d), Every(%v): both must be positive", s.atOnce, s.every)
	case s.remove && s.moveTo != nil:
		return errors.New("it has both Delete and MoveTo: leave one out")
	case s.tidies() && !s.watch:
		return errors.New("Delete and MoveTo need Watch, since Read ends before its objects may be removed")
	}
	return nil
}

func (s *sourceOptions) open(task bolt.Task) (connect.Input[source.InPlace, position], error) {
	b, key, err := bucket.Open(bucket.Config(s.config), s.address)
	if err != nil {
		return nil, err
	}
	in := &input{sourceOptions: s, bucket: b, refusesRisks: rules.Rules(task.Rules).RefusesRisks()}
	in.selection, err = newSelection(s, b, key)
	if err = cmp.Or(err, s.check()); err != nil {
		return nil, fmt.Errorf("source %s: %w", s.address, err)
	}
	if _, err := s.records.Check(); err != nil {
		return nil, err
	}
	in.loop = newLoopGuard(b, in.folder, cmp.Or(task.Job, task.Topology))
	in.lister = listing.New(listing.Config{
		Task: task.Alias.Index, Tasks: task.Parallel, Most: s.most, Folder: in.folder, Tidy: s.tidies(), Once: !s.watch,
		ByKey: true, SkipLate: s.skipLost || !in.refusesRisks,
		Choice:  fmt.Sprint(s.address, s.match),
		Address: b.Address, Renew: "upload it again",
	})
	if !s.tidies() {
		return in, nil
	}
	return newTidyInput(in)
}
