package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/bench/rig"
)

// errRoom is why a size is skipped.
var errRoom = errors.New("no room")

// A room is bytes of memory and of disk.
type room struct{ memory, disk int64 }

// reserve is what a job must leave free.
var reserve = room{memory: 1e9, disk: 2e9}

// freeRoom returns what is free of the memory, and of the disk with the trial's directory.
func (t *trial) freeRoom() room {
	var stat syscall.Statfs_t
	t.check(os.NewSyscallError("statfs", syscall.Statfs(os.TempDir(), &stat)))
	free := room{memory: rig.Number("/proc/meminfo", "MemAvailable") << 10, disk: int64(stat.Bavail) * int64(stat.Bsize)}
	if limit := rig.Number("/sys/fs/cgroup/memory.max", ""); limit > 0 { // of a container
		free.memory = min(free.memory, limit-rig.Number("/sys/fs/cgroup/memory.stat", "anon "))
	}
	return free
}

// holds returns an errRoom unless there is room for a need and the reserve.
func (r room) holds(need room) error {
	if want := need.memory + reserve.memory; want > r.memory {
		return fmt.Errorf("%w: it needs about %s of free memory, and there are %s", errRoom, sizeText(float64(want)), sizeText(float64(r.memory)))
	}
	if want := need.disk + reserve.disk; want > r.disk {
		return fmt.Errorf("%w: it needs about %s of free disk, and there are %s; TMPDIR chooses another disk", errRoom, sizeText(float64(want)), sizeText(float64(r.disk)))
	}
	return nil
}

func sizeText(bytes float64) string {
	units := []string{"B", "kB", "MB", "GB", "TB"}
	for bytes >= 999.5 && len(units) > 1 {
		bytes, units = bytes/1000, units[1:]
	}
	return fmt.Sprintf("%.3g %s", bytes, units[0])
}

// cpuTime returns the CPU time of processes on Linux. It reads their clocks: /proc counts in steps
// of 10 ms, which is more than an idle process takes in seconds.
func cpuTime(pids []int) (sum time.Duration, err error) {
	for _, pid := range pids {
		var t unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil { // as clock_getcpuclockid(3)
			return 0, fmt.Errorf("the CPU time of process %d: %w", pid, err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum, nil
}

// descendants returns the processes that some processes have started, and theirs, on Linux.
func descendants(pids []int) []int {
	children := map[int][]int{}
	statuses, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range statuses {
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		parent := int(rig.Number(file, "PPid")) // 0 if it has ended
		children[parent] = append(children[parent], pid)
	}
	all := slices.Clone(pids)
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all[len(pids):]
}
