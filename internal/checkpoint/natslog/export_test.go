package natslog

import "time"

// BePatient makes the next three hundred requests wait for their answers until their time limit. Tests call the log without a
// checkpoint.Writer, which would repeat a request that a busy machine has not answered within firstPatience.
func (l *Log) BePatient() { l.patience.d.Store(1 << 61) }

// UseClock replaces the log's reading of the server's clock.
func (l *Log) UseClock(now func() time.Time) {
	l.sync.mu.Lock()
	defer l.sync.mu.Unlock()
	l.sync.now, l.sync.offset = now, 0
}
