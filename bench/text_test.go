package bench_test

import (
	"bytes"
	"testing"

	"github.com/askback/askback/bench"
)

// A spare worker makes the text too. The garbage of growing slices would take it over its limit of memory.
func TestTextOfGrowsNothing(t *testing.T) {
	data := bytes.Repeat([]byte("two words\n"), 10_000)
	if n := testing.AllocsPerRun(20, func() { bench.TextOf(data) }); n > 8 {
		t.Errorf("%v allocations, want a few", n)
	}
}
