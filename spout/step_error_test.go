package spout_test

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A bolt that fails with io.EOF ends neither its source nor one pass over that.
func TestErrorOfABoltIsNoEnd(t *testing.T) {
	for _, passes := range []int{1, 2} {
		failed := false
		broken := bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
			if failed {
				return nil
			}
			failed = true
			return io.EOF
		})
		numbers := spout.Generate(3, func(i int64, out spout.Emitter) error { return out.Emit(i) })
		b := topology.New("t")
		b.Spout("in", spout.Repeat(spout.Through(numbers).Fields("n").Then("call", broken), passes)).Fields("n")
		err := streamtest.Of(t, b).TryFinish()
		if _, is := errors.AsType[*bolt.TupleError](err); !is {
			t.Errorf("%d passes: the job ends with %v", passes, err)
		}
	}
}
