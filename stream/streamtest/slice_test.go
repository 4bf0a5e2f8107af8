package streamtest_test

import (
	"slices"
	"testing"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A Slice emits its values again after a restart, so a fused step must not change them.
func TestFusedStepLeavesASliceUnchanged(t *testing.T) {
	h, cart := streamtest.New(t), map[string]int{"tea": 1}
	carts := stream.From(h.Topology(), "in", stream.Slice(cart, cart))
	out := streamtest.Out(h, "out", stream.Map(carts, "add", func(cart map[string]int) int {
		cart["tea"]++
		return cart["tea"]
	}))
	h.Finish()
	if got := out.Values(); !slices.Equal(got, []int{2, 2}) || cart["tea"] != 1 {
		t.Errorf("got %v, and the source has %v", got, cart)
	}
}
