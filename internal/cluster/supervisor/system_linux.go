package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// checkSystem returns an error unless processes can be watched, and held at their start.
func checkSystem() error {
	if !canTrace() {
		return fmt.Errorf("%w: %w", ErrSystem, errNoTrace)
	}
	fd, err := unix.PidfdOpen(os.Getpid(), unix.PIDFD_NONBLOCK)
	if err != nil {
		return fmt.Errorf("%w: pidfd_open: %w", ErrSystem, err)
	}
	return unix.Close(fd)
}

// errNoTrace: processes cannot be held before their first instruction.
var errNoTrace = errors.New("kernel.yama.ptrace_scope is 3, by which no process can be limited before it runs: boot with 2 or less")

// canTrace reports whether a child may be traced by its parent. Without the Yama module it may.
func canTrace() bool {
	text, err := os.ReadFile("/proc/sys/kernel/yama/ptrace_scope")
	return err != nil || strings.TrimSpace(string(text)) != "3"
}

// mostFiles is how many descriptors a worker may open. Its Go runtime raises the soft limit to that.
const mostFiles = 1 << 16

// harden sets the hard limits of a worker, which it cannot raise again: no core dumps, since these would hold its login
// and secrets, and a number of descriptors. Processes, unless 0, are counted of the whole user, so they bound all workers
// together.
func harden(pid int, processes uint64, of *owner) error {
	bounds := map[int]uint64{unix.RLIMIT_CORE: 0, unix.RLIMIT_NOFILE: mostFiles}
	if processes > 0 {
		bounds[unix.RLIMIT_NPROC] = processes
	}
	for resource, most := range bounds {
		err := of.limit(pid, resource, func(l *unix.Rlimit) { l.Cur, l.Max = min(l.Cur, most), min(l.Max, most) })
		if err != nil {
			return fmt.Errorf("limit process %d: resource %d to %d: %w", pid, resource, most, err)
		}
	}
	return nil
}

// mostProcesses is half of the processes and threads that the system can have.
func mostProcesses() uint64 {
	most := uint64(math.MaxUint64)
	for _, name := range []string{"pid_max", "threads-max"} {
		text, err := os.ReadFile("/proc/sys/kernel/" + name)
		if n, bad := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil && bad == nil {
			most = min(most, n)
		}
	}
	return most / 2
}

// limitMemory bounds the private memory of a process of a user; 0 is no bound. RLIMIT_AS would count memory that the Go
// runtime reserves without ever using it.
func limitMemory(pid int, bytes int64, of *owner) error {
	if err := of.limit(pid, unix.RLIMIT_DATA, func(l *unix.Rlimit) { l.Cur = min(cmp.Or(uint64(bytes), l.Max), l.Max) }); err != nil {
		return fmt.Errorf("limit the memory of process %d: %w", pid, err)
	}
	return nil
}

// limit changes a limit of a process, as the owner if this user lacks the right: root in a container
// may not limit others.
func (o *owner) limit(pid, resource int, change func(*unix.Rlimit)) error {
	f := func() error {
		var limit unix.Rlimit
		if err := unix.Prlimit(pid, resource, nil, &limit); err != nil {
			return err
		}
		change(&limit)
		return unix.Prlimit(pid, resource, &limit, nil)
	}
	err := f()
	if errors.Is(err, unix.EPERM) && o != nil {
		err = o.as(f)
	}
	return err
}

// as calls f on a thread whose real user is the owner. The thread keeps root's rights.
func (o *owner) as(f func() error) error {
	uid, gid, done := os.Getuid(), os.Getgid(), make(chan error)
	go func() {
		runtime.LockOSThread()
		err := setReal(int(o.uid), int(o.gid))
		if err == nil {
			err = f()
		}
		if setReal(uid, gid) == nil {
			runtime.UnlockOSThread()
		} // else the thread ends with this goroutine
		done <- err
	}()
	return <-done
}

// setReal changes the real user and group of this thread only.
func setReal(uid, gid int) error {
	if _, _, err := unix.RawSyscall(unix.SYS_SETRESGID, uintptr(gid), ^uintptr(0), ^uintptr(0)); err != 0 {
		return err
	}
	if _, _, err := unix.RawSyscall(unix.SYS_SETRESUID, uintptr(uid), ^uintptr(0), ^uintptr(0)); err != 0 {
		return err
	}
	return nil
}

func isCgroup2(path string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && fs.Type == unix.CGROUP2_SUPER_MAGIC
}
