//go:build unix

package rig

import (
	"os"
	"runtime"
	"syscall"
	"time"
)

// CPU returns the CPU time of this process.
func CPU() time.Duration { return usedBy(syscall.RUSAGE_SELF) }

// ChildrenCPU returns the CPU time of its children that have ended.
func ChildrenCPU() time.Duration { return usedBy(syscall.RUSAGE_CHILDREN) }

func usedBy(who int) time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(who, &u) // it cannot fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Resident returns the bytes of memory that this process has now; without /proc, its Peak.
func Resident() int64 { return memory("VmRSS") }

// Peak returns the most bytes that this process has had resident.
func Peak() int64 { return memory("VmHWM") }

// memory prefers /proc, since on Linux the figure of getrusage begins at that of the parent.
func memory(field string) int64 {
	if kib := Number("/proc/self/status", field); kib > 0 {
		return kib << 10
	}
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	if runtime.GOOS == "darwin" {
		return int64(u.Maxrss)
	}
	return int64(u.Maxrss) << 10
}

// OffHeap returns a copy that the garbage collector does not know, and that is never freed.
func OffHeap(data []byte) ([]byte, error) {
	mapped, err := syscall.Mmap(-1, 0, max(1, len(data)), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	return mapped[:copy(mapped, data)], os.NewSyscallError("mmap", err)
}
