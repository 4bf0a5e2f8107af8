//go:build unix

package connectbench

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

func rusage() (u syscall.Rusage) {
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it cannot fail with these arguments
	return u
}

func cpuTime() time.Duration {
	u := rusage()
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// peakResident prefers /proc, since on Linux the figure of getrusage begins at that of the parent.
func peakResident() (bytes int64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, line, _ := strings.Cut(string(status), "VmHWM:")
	if _, err := fmt.Sscan(line, &bytes); err == nil {
		return bytes << 10
	}
	if bytes = int64(rusage().Maxrss); runtime.GOOS == "darwin" {
		return bytes
	}
	return bytes << 10
}
