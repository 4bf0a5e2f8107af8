// Package capacity tells how much memory and disk the process may take.
package capacity

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync"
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

// Memory returns the bytes of the machine, or of the process's cgroup if that has less, as they were
// at the first call. It is 0 on other systems than Linux.
var Memory = sync.OnceValue(func() int64 { return limit(os.DirFS("/")) })

func limit(root fs.FS) (least int64) {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, name)
		return string(text)
	}
	take := func(text string, unit int64) {
		if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil && (least == 0 || n*unit < least) {
			least = n * unit
		}
	}
	_, total, _ := strings.Cut(read("proc/meminfo"), "MemTotal:")
	total, _, _ = strings.Cut(total, "kB")
	take(total, 1024)
	take(read("sys/fs/cgroup/memory/memory.limit_in_bytes"), 1) // a container under cgroup v1
	for line := range strings.Lines(read("proc/self/cgroup")) {
		for group, ok := strings.CutPrefix(strings.TrimSpace(line), "0::/"); ok; group, ok = path.Dir(group), group != "." {
			take(read(path.Join("sys/fs/cgroup", group, "memory.max")), 1)
		}
	}
	return least
}
