package bench

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/base/numeral"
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
		return fmt.Errorf("%w: it needs about %s of free memory, and there are %s",
			errRoom, numeral.DecimalBytes(want), numeral.DecimalBytes(r.memory))
	}
	if want := need.disk + reserve.disk; want > r.disk {
		return fmt.Errorf("%w: it needs about %s of free disk, and there are %s; TMPDIR chooses another disk",
			errRoom, numeral.DecimalBytes(want), numeral.DecimalBytes(r.disk))
	}
	return nil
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
	processes, _ := procfs.AllProcs()
	for _, p := range processes {
		stat, _ := p.Stat() // zero if it has ended
		children[stat.PPID] = append(children[stat.PPID], p.PID)
	}
	all := slices.Clone(pids)
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all[len(pids):]
}
