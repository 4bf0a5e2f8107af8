package bench

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// The time of processors that were idle does not count.
func TestBusy(t *testing.T) {
	cpu := procfs.CPUStat{User: 100, Nice: 20, System: 3, Idle: 9999, Iowait: 8888, IRQ: 4, SoftIRQ: 5, Steal: 6}
	if got := busy(cpu); got != 138*time.Second {
		t.Error(got)
	}
}
