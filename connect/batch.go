package connect

import (
	"strconv"

	"github.com/askback/askback/internal/connector/source"
)

// A Batch takes the records of one Read. Each comes with the position behind it.
type Batch[T any, P Position] struct {
	values []T // of a rejected record the zero value
	next   []P
	last   P // behind all that was added or skipped
	core   source.Batch
}

// Room returns how many records, and about how many bytes of input, one Read should add at most. It
// is less the more partitions the task reads, so that their batches take little memory together.
func (b *Batch[T, P]) Room() (records, bytes int) { return b.core.MaxRecords, b.core.MaxBytes }

// Add adds the value of a record. The reader must not change what v refers to afterwards. If the
// value fails later, its dead letter has the value as JSON; AddRecord gives it the record.
func (b *Batch[T, P]) Add(v T, next P) {
	// The runtime does not empty a slice of source.InPlace.
	b.values, b.next = append(b.values[:len(b.next)], v), append(b.next, next)
	b.last, b.core.Len, b.core.Moved = next, len(b.next), true
}

// AddRecord is Add with the place and the bytes of the record. Errors and dead letters have these if
// the value fails later, as for want of a valid time. Reading the record again must give the same
// place. Raw is copied if the program declares a policy.
func (b *Batch[T, P]) AddRecord(where Place, raw []byte, v T, next P) {
	b.core.From(where.Prefix, where.Number, raw)
	b.Add(v, next)
}

// A program compiles AddRecord itself, and can inline there only what this package has inlined.
var _ = func(b *source.Batch) { b.From("", 0, nil) }

// Reject adds a record that cannot be decoded. It fails the topology when its turn comes, unless the
// source declares Drop or DeadLetters. Where names the place, such as "orders.csv:17". Reading the
// record again must give the same place and cause. Raw is copied, up to 512 KiB.
func (b *Batch[T, P]) Reject(where string, raw []byte, cause error, next P) {
	b.core.Reject(where, raw, cause)
	var none T
	b.Add(none, next)
}

// Skip moves on over input that is no record, such as a header or a transaction's marker. The
// reader has not caught up then, even if the position is the same: the partition does not go idle.
func (b *Batch[T, P]) Skip(next P) { b.last, b.core.Moved = next, true }

// A Place tells where a record is: a text and a number behind it, such as "orders.csv:" and 17. They
// are joined only for a record that fails.
type Place struct {
	Prefix string
	Number int64
}

// String returns the prefix and the number.
func (p Place) String() string { return p.Prefix + strconv.FormatInt(p.Number, 10) }
