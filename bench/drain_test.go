package bench

import (
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// BenchmarkDrain drains the word count at full load, when its state has all words. It reports the time from the request
// until Run has returned.
func BenchmarkDrain(b *testing.B) {
	in, err := text()
	if err != nil {
		b.Fatal(err)
	}
	const passes = 1000
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		b.Run(s.String(), func(b *testing.B) {
			var sum, longest time.Duration
			for b.Loop() {
				start := make(chan struct{})
				var asked time.Time
				progress := askback.OnProgress(func(p askback.Progress) {
					if asked.IsZero() && p.Total > 0 && p.Done >= 2*p.Total/passes {
						asked = time.Now()
						close(start)
					}
				})
				count := WordCount(in.Source(passes), parallel, topology.Optimistic, func([]byte, int64) {})
				r, err := askback.Run(b.Context(), count, askback.WithStrategy(s), askback.WithDir(b.TempDir()), askback.WithDrain(start, 0), progress)
				if err != nil || !r.Drained {
					b.Fatal("not drained: ", err)
				}
				took := time.Since(asked)
				sum, longest = sum+took, max(longest, took)
			}
			b.ReportMetric(sum.Seconds()/float64(b.N), "s/drain")
			b.ReportMetric(longest.Seconds(), "s-longest")
		})
	}
}
