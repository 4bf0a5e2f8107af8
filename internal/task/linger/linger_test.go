package linger

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// adjusted returns the wait after some adjustments, when the tasks seal a number of frames a second if none waits, and each frame waits to be joined by
// those that come meanwhile.
func adjusted(wait time.Duration, times int, channels, tuples float64, short bool) time.Duration {
	for range times {
		frames := tuples
		if wait > 0 {
			frames = min(tuples, channels/wait.Seconds())
		}
		wait = next(wait, frames/budget, short)
	}
	return wait
}

func TestWait(t *testing.T) {
	for _, c := range []struct {
		name             string
		channels, tuples float64
		short            bool
		least, most      time.Duration
	}{
		{"few frames", 10, budget / 2, true, 0, 0},
		{"few frames and free processors", 60_000, budget, false, 0, 0},
		{"a flood and free processors", budget / 3, 1e6, false, 160 * time.Millisecond, 340 * time.Millisecond},
		{"many frames", budget / 3, 1e6, true, 300 * time.Millisecond, 500 * time.Millisecond},
		{"as many as there can be", 1e6, 1e7, true, longest, longest},
	} {
		for _, from := range []time.Duration{0, 10 * time.Millisecond, longest} {
			if got := adjusted(from, 50, c.channels, c.tuples, c.short); got < c.least || got > c.most {
				t.Errorf("%s: frames wait %v after %v, want %v to %v", c.name, got, from, c.least, c.most)
			}
		}
	}
}

// Processors are short when many goroutines always have work.
func TestShort(t *testing.T) {
	var s scheduling
	s.short()
	var group sync.WaitGroup
	for range 20 * runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for range 20 {
				for begin := time.Now(); time.Since(begin) < 200*time.Microsecond; {
				}
				runtime.Gosched()
			}
		})
	}
	group.Wait()
	if !s.short() {
		t.Error("all goroutines wait for a processor, and none is short")
	}
}

func TestWaitCounts(t *testing.T) {
	l := New()
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for range 1000 {
				if w := l.Wait(1); w < 0 || w > longest {
					t.Errorf("a frame waits %v", w)
				}
			}
		})
	}
	group.Wait()
}
