package connect

import (
	"bytes"
	"fmt"
	"slices"
)

// A Batch takes the records of one Read. Each comes with the position behind it.
type Batch[T any, P Position] struct {
	values  []T // of a rejected record the zero value
	next    []P
	rejects []reject
	origins origins
	last    P    // behind all that was added or skipped
	moved   bool // last is set
	room    int
	bytes   int

	of    *partition[T, P]
	err   error // of the Read; io.EOF at the end of the partition
	taken int   // values that the task has emitted
}

// A reject is a record that cannot be decoded.
type reject struct {
	index int // in values
	where string
	raw   []byte
	cause error
}

// maxRaw bounds the bytes of a dead letter.
const maxRaw = 512 << 10

// Room returns how many records, and about how many bytes of input, one Read should add at most. It
// is less the more partitions the task reads, so that their batches take little memory together.
func (b *Batch[T, P]) Room() (records, bytes int) { return b.room, b.bytes }

// Add adds the value of a record. The reader must not change what v refers to afterwards. If the
// value fails later, its dead letter has the value as JSON; AddRecord gives it the record.
func (b *Batch[T, P]) Add(v T, next P) {
	b.values, b.next = append(b.values, v), append(b.next, next)
	b.last, b.moved = next, true
}

// Reject adds a record that cannot be decoded. It fails the topology when its turn comes, unless the
// source declares Drop or DeadLetters. Where names the place, such as "orders.csv:17". Reading the
// record again must give the same place and cause. Raw is copied, up to 512 KiB.
func (b *Batch[T, P]) Reject(where string, raw []byte, cause error, next P) {
	b.rejects = append(b.rejects, rejected(len(b.values), where, raw, cause))
	var none T
	b.Add(none, next)
}

func rejected(index int, where string, raw []byte, cause error) reject {
	if len(raw) > maxRaw {
		raw, cause = raw[:maxRaw], fmt.Errorf("%w (a dead letter has the first %d of its %d bytes)", cause, maxRaw, len(raw))
	}
	return reject{index, where, bytes.Clone(raw), cause}
}

// Skip moves on over input that is no record, such as a header or a transaction's marker. The
// reader has not caught up then, even if the position is the same: the partition does not go idle.
func (b *Batch[T, P]) Skip(next P) { b.last, b.moved = next, true }

// join appends the batch that was read next, and drops the records that the task has emitted.
func (b *Batch[T, P]) join(next *Batch[T, P]) {
	b.origins.join(&next.origins, len(b.values), b.taken)
	for _, x := range next.rejects {
		x.index += len(b.values)
		b.rejects = append(b.rejects, x)
	}
	for i := range b.rejects {
		b.rejects[i].index -= b.taken
	}
	b.values = append(slices.Delete(b.values, 0, b.taken), next.values...)
	b.next = append(slices.Delete(b.next, 0, b.taken), next.next...)
	if b.taken, b.err = 0, next.err; next.moved {
		b.last = next.last
	}
}

// A task's batches hold about so much, two times over: one is emitted while the next is read.
const (
	taskRecords = 32 << 10
	taskBytes   = 16 << 20
)

// reset empties the batch for a task that has so many partitions open.
func (b *Batch[T, P]) reset(open int) {
	room := min(max(taskRecords/open, 16), 1024)
	if cap(b.values) > 4*room { // there were fewer partitions
		b.values, b.next = nil, nil
	}
	size := min(max(taskBytes/open, 4<<10), 256<<10)
	*b = Batch[T, P]{of: b.of, values: b.values[:0], next: b.next[:0], origins: b.origins.emptied(room, size), room: room, bytes: size}
}
