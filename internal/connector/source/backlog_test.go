package source

import (
	"testing"
	"time"
)

func TestOnlyAFastTaskFarBehindHasABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		rate, lag int64
		want      bool
	}{
		"a minute behind":    {100_000, 6_000_000, true},
		"a moment behind":    {100_000, 10_000, false},
		"it keeps up":        {1_000_000, 0, false},
		"behind a slow step": {3000, 6_000_000, false},
	} {
		var g backlogGauge
		reports, done := 0, int64(0)
		for now := time.Millisecond; now <= time.Second; now += time.Millisecond {
			if done += c.rate / 1000; g.took(int(c.rate/1000), now, done, func() int64 { return c.lag }) {
				reports++
			}
		}
		if c.want && reports != 10 || !c.want && reports != 0 {
			t.Errorf("%s: %d reports in a second", name, reports)
		}
	}
}

func TestABacklogLastsBetweenListings(t *testing.T) {
	const rate, behind = 100_000, 70_000
	var g backlogGauge
	var done, end int64
	var last time.Duration
	for now := time.Duration(0); now <= 8*time.Second; now += time.Millisecond {
		if done += rate / 1000; now%listEvery == 0 && now <= 4*time.Second { // then the job has caught up
			end = done + behind
		}
		if g.took(rate/1000, now, done, func() int64 { return max(0, end-done) }) {
			if now-last > backlogEvery {
				t.Errorf("no report from %v to %v", last, now)
			}
			last = now
		}
	}
	if last < 4*time.Second || last > 5*time.Second {
		t.Errorf("the last report came at %v, want within a second of the last listing", last)
	}
}

func TestRecordsThatCannotBeReadAreNoBacklog(t *testing.T) {
	of := table{all: []*partition{{lag: 5}, {lag: 1_000_000, caughtUp: true}}}
	if lag := of.readable(); lag != 5 {
		t.Errorf("a lag of %d, want 5", lag)
	}
}
