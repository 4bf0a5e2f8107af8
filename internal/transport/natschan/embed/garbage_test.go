package embed

import (
	"math"
	"testing"
)

func TestWhichHeapsAreCollected(t *testing.T) {
	const gb, none = 1 << 30, math.MaxInt64
	for h, want := range map[heap]bool{
		{4 * gb, 7 * gb, 100, none, gb}:       true,
		{gb / 2, gb, 100, none, gb / 2}:       true,
		{4 * gb, 5 * gb, 100, none, gb}:       false,
		{gb / 2, gb, 100, none, gb}:           false,
		{4 * gb, 7 * gb, 400, none, gb}:       false,
		{4 * gb, 7 * gb, 100, 8 * gb, gb}:     false,
		{gb / 4, gb / 3, 100, none, gb / 100}: true,
		{gb / 100, gb / 30, 100, none, 0}:     false,
	} {
		if h.littered() != want {
			t.Errorf("%+v: want %v", h, want)
		}
	}
}
