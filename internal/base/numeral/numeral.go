// Package numeral writes counts and sizes for people, alike in commands, events and pages.
package numeral

import (
	"strings"

	"github.com/dustin/go-humanize"
)

// Grouped returns a number with commas between groups of three digits: "1,234,567".
func Grouped[N ~int | ~int64 | ~uint64](n N) string { return humanize.Comma(int64(n)) }

// Plural returns a count with a regular noun: "1 task", "2 tasks", "1,000 tasks".
func Plural(n int, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return Grouped(n) + " " + one + "s"
}

// Bytes returns a size with three digits, in powers of 1024: "1.5 GiB", "2.93 KiB".
func Bytes(n int64) string { return trimZeros(humanize.IBytesN(uint64(max(n, 0)), 3)) }

// DecimalBytes is Bytes in powers of 1000: "1.08 GB".
func DecimalBytes(n int64) string { return trimZeros(humanize.BytesN(uint64(max(n, 0)), 3)) }

// trimZeros turns "1.50 GiB" into "1.5 GiB", and "64.0 MiB" into "64 MiB".
func trimZeros(size string) string {
	number, unit, _ := strings.Cut(size, " ")
	if strings.Contains(number, ".") {
		number = strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
	}
	return number + " " + unit
}
