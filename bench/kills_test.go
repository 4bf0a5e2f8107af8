package bench

import (
	"testing"
	"time"
)

func TestKillsAreSpreadOverTheCheckpointInterval(t *testing.T) {
	s := &Spec{Kills: 5, KillGap: time.Second}
	for i, want := range []int64{1100, 2400, 3900, 5600, 7500} {
		got := s.killTime(i).Milliseconds()
		if got != want {
			t.Errorf("kill %d is at %d ms, want %d", i, got, want)
		}
	}
}

func TestPauseIncludesAGapInTheSamples(t *testing.T) {
	r := &record{samples: []*Sample{{At: 950_000, Sinks: []int64{1}}, {At: 1_500_000, Sinks: []int64{2}}}}
	got := deref(r.pauseAfter(1_000_000))
	if got != 500 {
		t.Errorf("a pause of %v ms, want 500", got)
	}
}

// One sink task stops for 400 ms at the first kill, not at all at the second, and for good at the third.
func TestPauseOfEachKill(t *testing.T) {
	rate := func(sink int, t int64) float64 {
		if sink == 1 && (t > 2e6 && t <= 2.4e6 || t > 8e6) {
			return 0
		}
		return 1
	}
	r := story(rate, func(int64) int64 { return 1000 })
	for _, at := range []int64{2e6, 5e6, 8e6} {
		r.add(&message{Kill: &injected{At: at, Victims: []string{"sink.1"}}})
	}
	for i, want := range []float64{410, 10, -1} {
		got := deref(r.run(storySpec).Kills[i].Pause)
		if got != want {
			t.Errorf("kill %d: a pause of %v ms, want %v", i, got, want)
		}
	}
}
