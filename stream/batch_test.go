package stream_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// Wherever a value stands in its batch and its frame, its error or panic names it, and no later one is executed.
func TestBatchNamesItsTuple(t *testing.T) {
	for _, how := range []string{"error", "panic", "panic of a fold"} {
		for _, bad := range []int64{1, 2, 3, 64, 65, 128, 129, 130, 131, 300} {
			t.Run(fmt.Sprint(how, " at ", bad), func(t *testing.T) {
				h, last := streamtest.New(t), int64(0)
				take := func(n int64) error {
					switch last = n; {
					case n != bad:
						return nil
					case how == "error":
						return errors.New("bad")
					}
					panic("bad")
				}
				in := streamtest.In[int64](h, "in")
				numbers := stream.FlatMap(in.Stream(), "numbers", func(n int64, out func(int64)) {
					for i := range n {
						out(i + 1)
					}
				})
				if how == "panic of a fold" {
					keyed := stream.KeyBy(numbers, func(n int64) int64 { return n % 7 })
					streamtest.Out(h, "out", stream.Aggregate(keyed, "take", func(_ *int64, n int64) { _ = take(n) }).Isolate())
				} else {
					streamtest.Out(h, "out", stream.TryMap(numbers, "take", func(_ context.Context, n int64) (int64, error) { return n, take(n) }).Isolate())
				}
				in.Send(300)
				err := h.TrySettle()
				if at, ok := errors.AsType[*bolt.TupleError](err); !ok || at.ID.Seq != msgid.Seq(bad) || last != bad {
					t.Errorf("the last value was %d: %v", last, err)
				}
			})
		}
	}
}
