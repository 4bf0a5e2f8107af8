package embed

import (
	"math"
	"testing"
)

func TestOnlyALargeUntunedHeapIsCollected(t *testing.T) {
	const gb, none = 1 << 30, math.MaxInt64
	for h, want := range map[heap]bool{
		{4 * gb, 7 * gb, 100, none}:   true,
		{4 * gb, 5 * gb, 100, none}:   false,
		{gb / 2, gb, 100, none}:       false,
		{4 * gb, 7 * gb, 400, none}:   false,
		{4 * gb, 7 * gb, 100, 8 * gb}: false,
	} {
		if h.littered() != want {
			t.Errorf("%+v: want %v", h, want)
		}
	}
}
