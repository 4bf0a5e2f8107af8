package linger

import "runtime/metrics"

// Processors are short when more than a quarter of the goroutines that became runnable waited for one for longer than half a millisecond, which is
// as long as a busy task keeps its own.
const (
	longWait  = 500e-6 // seconds
	longShare = 0.25
)

// scheduling knows how long goroutines wait for a processor, by the runtime's histogram.
type scheduling struct {
	samples [1]metrics.Sample
	counts  []uint64 // of the histogram, at the last call
}

// short reports whether processors were short since the last call.
func (s *scheduling) short() bool {
	s.samples[0].Name = "/sched/latencies:seconds"
	metrics.Read(s.samples[:])
	h := s.samples[0].Value.Float64Histogram()
	if s.counts == nil {
		s.counts = make([]uint64, len(h.Counts))
	}
	var all, long uint64
	for k, n := range h.Counts {
		fresh := n - s.counts[k]
		s.counts[k] = n
		all += fresh
		if h.Buckets[k] >= longWait {
			long += fresh
		}
	}
	return float64(long) > longShare*float64(all)
}
