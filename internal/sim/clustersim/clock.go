package clustersim

import (
	"time"
	"unsafe"
)

// A process of a cluster reads two clocks at once: time.Now holds a monotonic reading, by which durations are measured, and
// one of the wall clock, which may jump. No exported function of package time makes a value whose two readings differ. So
// stamp writes the fields of time.Time; TestStamp checks that they mean what it assumes.
type goTime struct {
	wall uint64 // the flag of a monotonic reading, 33 bits of seconds since 1885, 30 bits of nanoseconds
	ext  int64  // the monotonic reading
	loc  *time.Location
}

const (
	hasMonotonic = 1 << 63
	since1885    = 2682288000 // seconds from 1885 until 1970
	epoch        = 1795248000 // seconds since 1970 at which each world begins: 2026-11-21
)

// stamp returns the reading of a process's clocks at a moment since the world began, with its wall clock wrong by skew.
func stamp(at, skew time.Duration) (t time.Time) {
	wall := at + skew
	seconds, rest := int64(wall/time.Second), int64(wall%time.Second)
	if rest < 0 {
		seconds, rest = seconds-1, rest+int64(time.Second)
	}
	*(*goTime)(unsafe.Pointer(&t)) = goTime{
		wall: hasMonotonic | uint64(seconds+epoch+since1885)<<30 | uint64(rest),
		ext:  int64(at) + 1, // 0 would be the start of this program
	}
	return t // in UTC, without a location
}
