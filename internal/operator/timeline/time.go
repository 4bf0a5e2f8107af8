// Package timeline has event time as a number, and the indexes that steps keep over it.
//
// What grows with a step's entries is in its Index, which can be part of keyed state: a Queue of what
// is due next, and a Set for searches and ranges within a key. Tree and Ranks are in plain memory.
package timeline

import (
	"fmt"
	"math"
	"time"

	"github.com/askback/askback/internal/eventtime"
)

// Event time is in Unix nanoseconds. A window of MaxSpan around any time between the years 1750 and 2200 is in their range.
const (
	Min = -6942499200 * int64(time.Second)
	Max = 7258118400 * int64(time.Second)
	End = math.MaxInt64 // of bolt.EndOfTime

	MaxSpan = 50 * 365 * 24 * time.Hour
	Step    = int64(eventtime.Step) // the progress of event time at which a watermark is emitted
)

// Nanos returns a time in Unix nanoseconds, and whether it is in the range of event time. time.Time.UnixNano does not report that.
func Nanos(t time.Time) (int64, bool) {
	s := t.Unix()
	return s*int64(time.Second) + int64(t.Nanosecond()), s >= Min/int64(time.Second) && s < Max/int64(time.Second)
}

// Invalid is the error of a value without a proper event time.
func Invalid(t time.Time) error {
	if t.IsZero() {
		return fmt.Errorf("event time is the zero time.Time: set it, filter such values out before, or declare Drop or DeadLetters on the step")
	}
	return fmt.Errorf("event time %s is not between the years 1750 and 2200: correct it, filter such values out before, or declare Drop or DeadLetters on the step", t.Format(time.RFC3339Nano))
}

// Plus returns the time d after at, but none beyond the range of event time.
func Plus(at, d int64) int64 { return min(min(at, Max)+min(d, int64(MaxSpan)), Max) }

// FloorDiv is a/b, rounded down. B is positive.
func FloorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// FloorMod is what FloorDiv leaves: 0 or more.
func FloorMod(a, b int64) int64 { return a - FloorDiv(a, b)*b }

// GCD is the greatest common divisor: the times at which windows begin or end are multiples of that of their size and distance.
func GCD(a, b int64) int64 {
	for b > 0 {
		a, b = b, a%b
	}
	return a
}
