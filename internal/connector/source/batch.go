package source

import (
	"context"
	"reflect"
)

// A Batch is the part of a connect.Batch that has no types. That one appends to its slices of values
// and positions itself; all else is done to them from here, by reflection and once a batch.
type Batch struct {
	MaxRecords, MaxBytes int  // see connect.Batch.Room
	Len                  int  // how many records were added
	Moved                bool // something was added or skipped

	read    func(ctx context.Context, reader any) error
	values  reflect.Value // []T. Invariant: it is zero beyond its length
	next    reflect.Value // []P: the position behind each record
	behind  reflect.Value // P: behind all that was added or skipped
	last    Position      // a copy of that, if Moved
	rejects []reject
	origins origins

	of    *partition
	err   error // of the Read; io.EOF at the end of the partition
	taken int   // values that the task has emitted
}

// Bind gives the batch a *[]T, a *[]P, a *P, and the function that has a reader fill them.
func (b *Batch) Bind(values, next, last any, read func(ctx context.Context, reader any) error) *Batch {
	b.values, b.next = reflect.ValueOf(values).Elem(), reflect.ValueOf(next).Elem()
	b.behind, b.read = reflect.ValueOf(last).Elem(), read
	return b
}

// fill has a reader add records. They count even if it panics.
func (b *Batch) fill(ctx context.Context, reader any) error {
	if r, ok := reader.(interface{ slots() *Slots }); ok {
		r.slots().attach(b)
		defer r.slots().detach()
	}
	defer func() {
		if b.Moved {
			b.last = positionOf(b.behind)
		}
	}()
	return b.read(ctx, reader)
}

// offset returns the offset behind a record.
func (b *Batch) offset(i int) int64 { return offsetOf(b.next.Index(i)) }

// truncate shortens a slice, and clears what it loses.
func truncate(s reflect.Value, n int) {
	if n == 0 {
		s.Clear()
	} else if n < s.Len() {
		s.Slice(n, s.Len()).Clear()
	}
	s.SetLen(n)
}

// splice drops the first elements of a slice, and appends another.
func splice(s reflect.Value, drop int, more reflect.Value) {
	if drop > 0 {
		truncate(s, reflect.Copy(s, s.Slice(drop, s.Len())))
	}
	s.Set(reflect.AppendSlice(s, more))
}

// join appends the batch that was read next, and drops the records that the task has emitted.
func (b *Batch) join(next *Batch) {
	b.origins.join(&next.origins, b.Len, b.taken)
	for _, x := range next.rejects {
		x.index += b.Len
		b.rejects = append(b.rejects, x)
	}
	for i := range b.rejects {
		b.rejects[i].index -= b.taken
	}
	splice(b.values, b.taken, next.values)
	splice(b.next, b.taken, next.next)
	b.Len = b.next.Len()
	if b.taken, b.err = 0, next.err; next.Moved {
		b.last = next.last
	}
}

// A task's batches hold about so much, two times over: one is emitted while the next is read.
const (
	taskRecords = 32 << 10
	taskBytes   = 16 << 20
)

// reset empties the batch for a task that has so many partitions open.
func (b *Batch) reset(open int) {
	room := min(max(taskRecords/open, 16), 1024)
	truncate(b.values, 0)
	if b.next.SetLen(0); b.next.Cap() > 4*room { // there were fewer partitions
		b.values.SetZero()
		b.next.SetZero()
	}
	b.MaxRecords, b.MaxBytes = room, min(max(taskBytes/open, 4<<10), 256<<10)
	b.Len, b.Moved, b.taken, b.err = 0, false, 0, nil
	b.rejects, b.origins = nil, b.origins.emptied(room, b.MaxBytes)
}
