package natsstore

import (
	"context"
	"fmt"
	"iter"

	"github.com/askback/askback/internal/savepoint"
)

// Written returns the blocks of a store that nobody writes any more. A reader does not wait at the last one, so it notices
// a store that is cut short.
func (s *Store) Written() savepoint.Blocks { return written{s} }

type written struct{ *Store }

func (w written) Read(ctx context.Context, steps []string) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		left, err := w.Holds(ctx, steps)
		if err != nil {
			yield(nil, fmt.Errorf("read stream %s: %w", w.name.Stream(), err))
			return
		}
		if left == 0 {
			return
		}
		for block, err := range w.Store.Read(ctx, steps) {
			if left--; !yield(block, err) || left == 0 {
				return
			}
		}
	}
}
