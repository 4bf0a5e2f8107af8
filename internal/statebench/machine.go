package statebench

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

// errRoom is why a size is skipped.
var errRoom = errors.New("no room")

// A room is bytes of memory and of disk.
type room struct{ memory, disk int64 }

// reserve is what a job must leave free.
var reserve = room{memory: 1e9, disk: 2e9}

// freeRoom returns what is free of the memory, and of the disk with the temporary directory.
func freeRoom() (room, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(os.TempDir(), &fs); err != nil {
		return room{}, fmt.Errorf("the temporary directory %s: %w", os.TempDir(), err)
	}
	available, err := numberIn("/proc/meminfo", "MemAvailable:")
	if err != nil {
		return room{}, fmt.Errorf("this benchmark needs Linux: %w", err)
	}
	free := room{memory: available << 10, disk: int64(fs.Bavail) * int64(fs.Bsize)}
	if limit, err := numberIn("/sys/fs/cgroup/memory.max", ""); err == nil { // of a container
		used, _ := numberIn("/sys/fs/cgroup/memory.stat", "anon ")
		free.memory = min(free.memory, limit-used)
	}
	return free, nil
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

// numberIn returns the number that follows a prefix, in the first line of a file that has it.
func numberIn(file, prefix string) (n int64, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(data)) {
		if rest, found := strings.CutPrefix(line, prefix); found {
			_, err := fmt.Sscan(rest, &n)
			return n, err
		}
	}
	return 0, fmt.Errorf("%s has no %q", file, prefix)
}

// peakMemory returns the most bytes that a process has had resident.
func peakMemory(pid int) (int64, error) {
	kib, err := numberIn(fmt.Sprintf("/proc/%d/status", pid), "VmHWM:")
	return kib << 10, err
}

// cpuTime returns how long processors have worked for some processes.
func cpuTime(pids []int) (sum time.Duration, err error) {
	const tick, utime = 10 * time.Millisecond, 11 // its field, counted from behind the name
	for _, pid := range pids {
		data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return 0, err
		}
		text := string(data)
		fields := strings.SplitN(text[strings.LastIndex(text, ") ")+2:], " ", utime+1)
		var user, system int64
		if _, err := fmt.Sscan(fields[len(fields)-1], &user, &system); err != nil {
			return 0, err
		}
		sum += time.Duration(user+system) * tick
	}
	return sum, nil
}
