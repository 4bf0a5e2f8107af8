package beat

import (
	"context"
	"testing"
	"time"
)

func TestWithin(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ at, pause, want time.Duration }{
		{0, 100 * ms, 100 * ms},
		{100*ms - 1, 100 * ms, 1}, // 0 would disarm the kernel's timer
		{230 * ms, 500 * ms, 470 * ms},
		{90 * ms, 20 * ms, 20 * ms},
	} {
		if got := within(time.Unix(1e9, int64(c.at)), c.pause); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestEachEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	beats := 0
	Each(ctx, func() {
		if beats++; beats == 3 {
			cancel()
		}
	})
	if beats < 3 {
		t.Errorf("it ended after %d beats", beats)
	}
}
