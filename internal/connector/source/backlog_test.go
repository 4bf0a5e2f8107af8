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

func TestRecordsThatCannotBeReadAreNoBacklog(t *testing.T) {
	of := table{all: []*partition{{lag: 5}, {lag: 1_000_000, caughtUp: true}}}
	if lag := of.readable(); lag != 5 {
		t.Errorf("a lag of %d, want 5", lag)
	}
}
