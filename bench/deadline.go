package bench

import "time"

// deadlineBlock is the smallest block of numbers of which one is timed in a run with a deadline. The word count times
// a line by an extra tuple, and one for every line would add much to the load of a slow strategy.
const deadlineBlock = 16

// checkDeadline records a timed number that arrives within the deadline. It counts once, however often it arrives.
func (m *meter) checkDeadline(n int64) {
	if m.deadline == 0 || time.Since(m.dueAt(n)) > m.deadline {
		return
	}
	m.timing.Lock()
	defer m.timing.Unlock()
	m.onTime.add(n)
}

// shareOnTime returns the share of the timed numbers after the warm-up that met the deadline; nil without a deadline.
// It divides by all that were due, so a number that was lost, or never emitted, is not on time.
func (m *meter) shareOnTime(warmup time.Duration) *float64 {
	if m.deadline == 0 {
		return nil
	}
	m.timing.Lock()
	defer m.timing.Unlock()
	var due, met float64
	total := m.total()
	for n := int64(warmup.Seconds() * m.rate); n < total; n++ {
		if m.sampled(n) {
			due++
		}
		if m.onTime.has(n) {
			met++
		}
	}
	share := met / max(1, due)
	return &share
}
