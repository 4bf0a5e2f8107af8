package bench

import (
	"testing"
	"time"
)

// Four timed numbers were due, 16 hours apart. The first is late, the second arrives twice, and the last never does.
func TestShareOnTime(t *testing.T) {
	m := newMeter(&Spec{Rate: 1.0 / 3600, Deadline: 40 * time.Hour}, 1, 1, true)
	m.due = time.Now().Add(-50 * time.Hour)
	m.stop = m.due.Add(60 * time.Hour)
	for _, n := range []int64{0, 16, 16, 32} {
		m.sinks[0].time(n)
	}
	for warmup, want := range map[time.Duration]float64{0: 2.0 / 4, 8 * time.Hour: 2.0 / 3} {
		got := deref(m.shareOnTime(warmup))
		if got != want {
			t.Errorf("after a warm-up of %v, %v are on time, want %v", warmup, got, want)
		}
	}
}
