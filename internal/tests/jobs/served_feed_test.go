package jobs

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// A servedFeed is a source to which a test appends values.
type servedFeed[T any] struct {
	mu     sync.Mutex
	values []T
	limit  int // it emits no more than so many, if this is positive
}

func feedOf[T any](values ...T) *servedFeed[T] { return &servedFeed[T]{values: values} }

func (f *servedFeed[T]) add(values ...T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.values = append(f.values, values...)
}

func (f *servedFeed[T]) holdAt(limit int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.limit = limit
}

func (f *servedFeed[T]) New() stream.Reader[T] { return &feedReader[T]{servedFeed: f} }

type feedReader[T any] struct {
	*servedFeed[T]
	next int
}

func (r *feedReader[T]) Next(_ context.Context, out func(T)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == len(r.values) || r.limit > 0 && r.next >= r.limit {
		return spout.ErrIdle
	}
	out(r.values[r.next])
	r.next++
	return nil
}

func (r *feedReader[T]) Position(dst []byte) []byte { return binary.AppendUvarint(dst, uint64(r.next)) }

func (r *feedReader[T]) Seek(position []byte) error {
	next, _ := binary.Uvarint(position)
	r.next = int(next)
	return nil
}

func (r *feedReader[T]) Progress() (done, total int64) { return int64(r.next), 0 }

func (r *feedReader[T]) Lag() (int64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return int64(len(r.values) - r.next), true
}
