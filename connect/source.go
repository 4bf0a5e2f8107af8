package connect

import (
	"context"
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/stream"
)

// A Position is a place in a partition, between two records. It is stored as JSON, so its fields
// are exported, and a later version of the connector must read what an earlier one has stored.
// Beside the offset it may hold evidence that the partition is still the same one.
type Position interface {
	// At returns the offset, in the connector's unit, such as records or bytes. It never falls
	// within a partition, and is the same behind a record whenever that is read.
	At() int64
}

// A Fingerprinter is a Position that tells other records at the same offsets from those that were
// read. A restored task fails if it repeats a read and gets another fingerprint.
type Fingerprinter interface {
	// Fingerprint is the same behind a record whenever that is read.
	Fingerprint() uint32
}

// An Offset is a Position that is nothing but a number.
type Offset int64

// At returns o.
func (o Offset) At() int64 { return int64(o) }

// An Input is one task's access to a source with values of type T. Its methods are called from
// several goroutines at once, and must return when their context ends. A call that has not after five
// seconds is left behind, and Close is called beside it.
//
// It may also be a Waiter, a Reporter, a Releaser or an io.Closer.
type Input[T any, P Position] interface {
	// List returns the partitions that are there. It is called about once a second, one call at a
	// time. It returns an error rather than a part of them: an ended partition that is left out is
	// forgotten, and would be read anew. One that has not ended is read on, listed or not.
	List(ctx context.Context, known Known[P]) (Listing[P], error)
	// Open returns a reader of a partition from a position. A restored task calls it before List. It
	// is called again after an outage. It returns io.EOF if the partition has ended.
	Open(ctx context.Context, partition string, at P) (Reader[T, P], error)
}

// A Reader reads one partition. One goroutine calls its methods.
//
// It may also be a Waiter or an io.Closer.
type Reader[T any, P Position] interface {
	// Read adds the next records to the batch. It waits for those that exist, and not for new ones:
	// by adding nothing it reports that it has caught up, so that the partition may count as idle.
	// It returns io.EOF itself, not wrapped, when the partition has ended for good. What it has added
	// counts whatever it returns. After an error the reader is closed.
	Read(ctx context.Context, into *Batch[T, P]) error
}

// A Waiter can wait for news: a Reader for records, an Input for partitions. A reader that is none
// is polled, less often the longer it has nothing, but at least ten times a second.
type Waiter interface {
	// Wait returns when there may be something that the last Read or List has not seen. An error
	// counts as one of that method.
	Wait(ctx context.Context) error
}

// A Reporter is an Input that shows its progress outside, for monitors.
type Reporter[P Position] interface {
	// Report is given the positions of a durable snapshot, by partition. A restored task may begin
	// before them. The call is repeated with the newest ones until it succeeds.
	Report(ctx context.Context, positions map[string]P) error
}

// A Releaser is an Input that removes or acknowledges what has been read.
type Releaser[P Position] interface {
	// Release is given positions before which no restored task will read, by partition. They may be
	// some minutes old. The call is repeated with the newest ones until it succeeds.
	Release(ctx context.Context, positions map[string]P) error
}

// Known is what a task knows of its partitions.
type Known[P Position] struct {
	// First reports that no listing has been taken yet, by this task or one that it was restored from.
	// An option such as "from the latest" holds for that listing; later partitions begin at their start.
	First bool
	// Positions says how far the task has emitted each of its partitions, and Ended which have ended.
	Positions map[string]P
	Ended     map[string]bool
	// Mine reports whether the task reads the partitions of a group. List may leave the others out.
	Mine func(group string) bool
}

// A Listing is the partitions of a source.
type Listing[P Position] struct {
	Partitions []Partition[P]
	// Final reports that no further partition will count. The source ends when these have ended.
	Final bool
	// AtOnce limits how many partitions a task has open; 0 is all. It begins them in the order in
	// which they were listed. One that is not begun holds event time back.
	AtOnce int
}

// A Partition is a sequence of records with a name that never changes.
type Partition[P Position] struct {
	Name string
	// End is the present end, in the unit of Position.At, for lag and progress; 0 if it is unknown.
	End int64

	// The rest counts only when the partition is found.

	// Start is where it is read from.
	Start P
	// Group decides which task reads it; the default is Name. Groups that differ only in a number at
	// their end, such as "orders/0" and "orders/1", are dealt out evenly, and others by their hash.
	Group string
	// After names the partition that this one continues, as a log continues the one that was rotated.
	// It is begun, and counts for event time, when that has ended. That one is of the same group,
	// and listed before.
	After string
}

// A Source is a connector's source, for stream.From. A connector with options may embed it.
type Source[T any] struct {
	_    [0]*T         // without it, a Source would convert to one of any other type
	core source.Source // without T: see source.InPlace
}

// NewSource returns the source whose tasks each get an Input from open. Open checks the settings and
// does no I/O. It is also called when the topology is built, with a task that has only a strategy.
func NewSource[T any, P Position](open func(task bolt.Task) (Input[T, P], error)) *Source[T] {
	s := &Source[T]{core: source.Source{Positions: reflect.TypeOf((*P)(nil)).Elem()}}
	if open != nil {
		s.core.Open = func(task bolt.Task) (*source.Input, error) {
			in, err := open(task)
			if err != nil {
				return nil, err
			}
			return untypedInput(in), nil
		}
	}
	return s
}

// New implements stream.Source.
func (s *Source[T]) New() stream.Reader[T] { return source.NewReader[T](s.core) }

// Verify implements bolt.Verifier.
func (s *Source[T]) Verify(strategy bolt.Strategy) error { return s.core.Verify(strategy) }

// Partitioned marks the source for package stream, which then allows Drop and DeadLetters.
func (*Source[T]) Partitioned() {}
