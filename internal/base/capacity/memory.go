// Package capacity tells how much memory and disk the process may take.
package capacity

import (
	"cmp"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Heap returns the bytes that the last collection has left, and GOMEMLIMIT, which is 0 if there is none.
func Heap() (live, bound int64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(s)
	if n := s[1].Value.Uint64(); n < math.MaxInt64 {
		bound = int64(n)
	}
	return int64(s[0].Value.Uint64()), bound
}

// Memory returns the bytes of the machine, or of the process's cgroup if that has less. It is 0 if neither is known.
func Memory() int64 { return cmp.Or(Cgroup(), machine()) }

// Cgroup returns the memory limit of the process's cgroup, such as a container's, as it was at the
// first call. It is 0 if there is none, or it exceeds the machine's memory.
var Cgroup = sync.OnceValue(func() int64 {
	limit, err := memlimit.FromCgroup()
	if err != nil || limit > uint64(machine()) {
		return 0
	}
	return int64(limit)
})

var machine = sync.OnceValue(func() int64 {
	total, _ := memlimit.FromSystem() // 0 if it is not known
	return int64(total)
})

// Bound is the limit for Go's collector that Follow sets; 0: none. A tenth of the cgroup's is left
// for the executable and the kernel.
func Bound() int64 { return Cgroup() / 10 * 9 }

// Follow makes the collector keep to the cgroup's limit, which Go ignores, unless the user has set one.
func Follow() {
	if _, set := Heap(); set == 0 && os.Getenv("GOMEMLIMIT") == "" && Bound() > 0 {
		debug.SetMemoryLimit(Bound())
	}
}
