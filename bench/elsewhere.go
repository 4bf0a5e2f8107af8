package bench

import (
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/bench/rig"
)

// Elsewhere returns how long the processors have worked, or were taken away by the host, for other programs than this process and
// its children that have ended. Only differences say something. It returns false where the system has no such figure.
func Elsewhere() (time.Duration, bool) {
	data, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, false
	}
	all, ok := busy(string(data))
	return all - rig.CPU() - rig.ChildrenCPU(), ok
}

// busy reads the first line of /proc/stat, in hundredths of a second: cpu user nice system idle iowait irq softirq steal.
func busy(stat string) (all time.Duration, ok bool) {
	line, _, _ := strings.Cut(stat, "\n")
	f := strings.Fields(line)
	if len(f) < 9 || f[0] != "cpu" {
		return 0, false
	}
	for i, text := range f[1:9] {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return 0, false
		}
		if i != 3 && i != 4 { // idle and iowait
			all += time.Duration(n) * 10 * time.Millisecond
		}
	}
	return all, true
}
