package capacity

import (
	"math"
	"syscall"
)

// Data returns the bytes that the process may allocate by its resource limit (ulimit -d), or 0 if it has none.
func Data() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &limit) != nil || limit.Cur > math.MaxInt64 {
		return 0
	}
	return int64(limit.Cur)
}
