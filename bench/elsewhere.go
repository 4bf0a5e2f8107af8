package bench

import (
	"time"

	"github.com/prometheus/procfs"

	"github.com/askback/askback/internal/bench/rig"
)

// Elsewhere returns how long the processors have worked, or were taken away by the host, for other programs than this process and
// its children that have ended. Only differences say something. It returns false where the system has no such figure.
func Elsewhere() (time.Duration, bool) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, false
	}
	stat, err := proc.Stat()
	if err != nil {
		return 0, false
	}
	return busy(stat.CPUTotal) - rig.CPU() - rig.ChildrenCPU(), true
}

// busy leaves out the time that was idle, or waited for I/O.
func busy(cpu procfs.CPUStat) time.Duration {
	seconds := cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ + cpu.Steal
	return time.Duration(seconds * float64(time.Second))
}
