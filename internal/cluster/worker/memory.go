package worker

import (
	"runtime/debug"
	"runtime/metrics"

	"github.com/prometheus/procfs"
)

// resident returns how many bytes of memory the process has; where the system has no figure, the Go runtime's.
func resident() int64 {
	if self, err := procfs.Self(); err == nil {
		if stat, err := self.Stat(); err == nil {
			return int64(stat.ResidentMemory())
		}
	}
	sample := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// limitMemory notes the worker's limit. It changes when tasks or standbys come or go, and the
// collector must then not keep to the GOMEMLIMIT that the process began with.
func (w *worker) limitMemory(bytes int64) {
	if was := w.memory.Swap(bytes); bytes > 0 && was > 0 && was != bytes {
		debug.SetMemoryLimit(bytes / 10 * 9)
	}
}
