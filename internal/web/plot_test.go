package web

import (
	"testing"

	"github.com/askback/askback/internal/cluster"
)

func TestPlotHasGapsAndOneHour(t *testing.T) {
	at := []int64{0, 1000, 1010, 1020, 1030, 4590, 4600}
	values := []int64{999, 0, 50, cluster.Unsampled, 100, 25, 25}
	var p plot
	peak, _ := drawPlot(&p, at, values)
	const want = "M0 100h0L2 50M6 0h0M718 75h0L720 75"
	if peak != 100 || p.Path != want || p.From.Unix() != 1000 {
		t.Errorf("peak %d from %d with the line %s, want 100 from 1000 with %s", peak, p.From.Unix(), p.Path, want)
	}
}

func TestLagText(t *testing.T) {
	for _, c := range []struct {
		lag        int64
		unit, want string
	}{
		{1800, "offsets", "1,800 offsets"},
		{1, "messages", "1 message"},
		{3 << 20, "bytes of WAL", "3 MiB of WAL"},
		{7, "", "7 of its own units"},
	} {
		if got := lagText(c.lag, c.unit); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
