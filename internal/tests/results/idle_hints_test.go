package results

import (
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// An idle topology does work in proportion to its channels, and not to the number of paths through it.
func TestIdleHintsDoNotMultiply(t *testing.T) {
	steps := func(depth int) int {
		h := streamtest.New(t)
		s := streamtest.In[string](h, "in").Stream().Parallel(3).IdleAfter(time.Minute)
		for i := range depth {
			s = stream.Map(s.Rebalance(), fmt.Sprint("pass", i), func(v string) string { return v })
		}
		streamtest.Out(h, "out", s)
		for range depth + 2 {
			h.Advance(time.Hour)
		}
		before := h.Steps()
		h.Advance(time.Hour)
		return h.Steps() - before
	}
	if short, long := steps(2), steps(4); long > 5*short/2 {
		t.Errorf("an idle hour takes %d steps behind 2 shuffles, and %d behind 4", short, long)
	}
}
